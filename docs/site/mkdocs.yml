# Settings for both languages.  build.py adds the name, the language and the navigation.
use_directory_urls: false
strict: true
theme:
  name: material
  font: false # nothing is loaded from other hosts
  features: [navigation.top, search.highlight]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      primary: blue grey
      accent: teal
      toggle: {icon: material/weather-night, name: Dark}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      primary: blue grey
      accent: teal
      toggle: {icon: material/weather-sunny, name: Light}
extra:
  generator: false
  alternate: # language_menu.py replaces the links
    - {name: English, lang: en, link: "#in-english"}
    - {name: Bahasa Indonesia, lang: id, link: "#in-indonesian"}
extra_css: [site.css]
plugins:
  - search: {lang: en}
markdown_extensions: [admonition, attr_list, tables, pymdownx.highlight, pymdownx.superfences, toc: {permalink: true}]
