type: web_app
