type: static
visibility: private
