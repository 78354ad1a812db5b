add_compile_options(${DSDN_UPPER_LAYER})

file(GLOB sources CONFIGURE_DEPENDS work/*.c)
target_sources(dsdn_client PRIVATE ${sources})

# Building images.  Unlike the client, it runs other programs and reads the environment.
file(GLOB image_sources CONFIGURE_DEPENDS images/*.c)
add_library(dsdn_images STATIC ${image_sources})
target_link_libraries(dsdn_images PUBLIC dsdn_client PRIVATE PkgConfig::SODIUM)
dsdn_embed(dsdn_images images/base.sh image_base_script)
dsdn_embed(dsdn_images images/npm.sh npm_script)
dsdn_embed(dsdn_images images/model_convert.py model_convert_script)
foreach(part target lock plan install interpreter service)
  dsdn_embed(dsdn_images images/python_${part}.py python_${part}_script)
endforeach()

# Images on the bases of a catalog.
file(GLOB catalog_sources CONFIGURE_DEPENDS catalog/*.c)
add_library(dsdn_catalog STATIC ${catalog_sources})
target_link_libraries(dsdn_catalog PUBLIC dsdn_images dsdn_dev dsdn_folders PRIVATE PkgConfig::SODIUM)

# Projects and their deployments.
pkg_check_modules(YAML REQUIRED IMPORTED_TARGET yaml-0.1)
pkg_check_modules(SQLITE REQUIRED IMPORTED_TARGET sqlite3)
file(GLOB deploy_sources CONFIGURE_DEPENDS deploy/*.c deploy/each/*.c deploy/service/*.c)
add_library(dsdn_deploy STATIC ${deploy_sources})
target_link_libraries(dsdn_deploy PUBLIC dsdn_backup dsdn_catalog dsdn_client dsdn_folders dsdn_handler PRIVATE PkgConfig::YAML PkgConfig::SQLITE OpenSSL::Crypto)

# The templates of `dsdn init`.
set(examples ${PROJECT_SOURCE_DIR}/examples)
file(GLOB_RECURSE template_files CONFIGURE_DEPENDS RELATIVE ${examples} ${examples}/web-app/* ${examples}/ai-inference/* ${examples}/classifier/*
     ${examples}/data-pipeline/* ${examples}/storage-only/* ${examples}/service/* ${examples}/ledger/*)
list(FILTER template_files INCLUDE REGEX "(\\.(c|h|def|go|mod|py|html|mjs|csv|md|txt|yaml)|/input)$")
file(GLOB rust_files CONFIGURE_DEPENDS RELATIVE ${examples} ${examples}/ledger-rust/*.toml ${examples}/ledger-rust/*/*.toml
     ${examples}/ledger-rust/dsdn-ledger/src/*.rs) # dsdn-ledger is a link to the crate, of which each project gets a copy
foreach(name .gitignore README.md index.html server.mjs ledger.mjs src/lib.rs stories/resale/story.txt)
  list(APPEND rust_files ledger-rust/${name})
endforeach()
list(APPEND template_files ${rust_files} ledger/.gitignore render/README.md render/make-image.sh render/scene/main.pov)
list(JOIN template_files , names)
list(TRANSFORM template_files PREPEND ${examples}/)
add_custom_command(OUTPUT template_files.c DEPENDS ${template_files} ${PROJECT_SOURCE_DIR}/cmake/templates.cmake
                   COMMAND ${CMAKE_COMMAND} -DEXAMPLES=${examples} -DFILES=${names} -DTO=template_files.c
                           -P ${PROJECT_SOURCE_DIR}/cmake/templates.cmake)
target_sources(dsdn_deploy PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/template_files.c)

# The playground of `dsdn dev`.  Its page and its examples are built in, as playground_NAME_EXTENSION.
file(GLOB playground_sources CONFIGURE_DEPENDS playground/*.c)
file(GLOB playground_texts RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS playground/page/*.* playground/examples/*.*)
add_library(dsdn_playground STATIC ${playground_sources})
target_link_libraries(dsdn_playground PUBLIC dsdn_deploy dsdn_dev)
foreach(text ${playground_texts})
  get_filename_component(name ${text} NAME)
  string(MAKE_C_IDENTIFIER playground_${name} name)
  dsdn_embed(dsdn_playground ${text} ${name})
endforeach()
