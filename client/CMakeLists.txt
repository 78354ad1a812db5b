add_compile_options(${DSDN_UPPER_LAYER})

# The check for secrets, with the two helpers that it shares with images.  It uses no other part of the client.
file(GLOB outgoing_sources CONFIGURE_DEPENDS outgoing/*.c)
add_library(dsdn_outgoing STATIC ${outgoing_sources} images/file_content.c images/words.c)
target_link_libraries(dsdn_outgoing PUBLIC dsdn_build dsdn_sinks dsdn_views PRIVATE PkgConfig::SODIUM)

# The client (dsdn.h).  `dsdn` and the simulator link it statically.
file(GLOB sources CONFIGURE_DEPENDS *.c buckets/*.c files/*.c money/*.c operator/*.c work/*.c)
list(FILTER sources EXCLUDE REGEX "/(subprocess|program_json)\\.c$")
add_library(dsdn_client STATIC ${sources})
target_link_libraries(dsdn_client PUBLIC dsdn_outgoing dsdn_service_host dsdn_exec PRIVATE PkgConfig::SODIUM)

# Building images.  Unlike the client, it runs other programs and reads the environment.
file(GLOB image_sources CONFIGURE_DEPENDS images/*.c)
list(FILTER image_sources EXCLUDE REGEX "/(file_content|words)\\.c$")
add_library(dsdn_images STATIC ${image_sources} subprocess.c program_json.c)
target_link_libraries(dsdn_images PUBLIC dsdn_client PRIVATE PkgConfig::SODIUM)
dsdn_embed(dsdn_images images/base.sh image_base_script)
dsdn_embed(dsdn_images images/npm.sh npm_script)
dsdn_embed(dsdn_images images/model_convert.py model_convert_script)
foreach(part target lock plan install interpreter service)
  dsdn_embed(dsdn_images images/python_${part}.py python_${part}_script)
endforeach()

# The development network of `dsdn dev`.
add_library(dsdn_dev STATIC dev/home.c dev/network.c)
target_link_libraries(dsdn_dev PUBLIC dsdn_client)
dsdn_embed(dsdn_dev ../scripts/dev-run.sh dev_run_script)

# Images on the bases of a catalog.
file(GLOB catalog_sources CONFIGURE_DEPENDS catalog/*.c)
add_library(dsdn_catalog STATIC ${catalog_sources})
target_link_libraries(dsdn_catalog PUBLIC dsdn_images dsdn_dev dsdn_folders PRIVATE PkgConfig::SODIUM)

# Folders in buckets, for `dsdn`.
file(GLOB folder_sources CONFIGURE_DEPENDS folders/*.c)
add_library(dsdn_folders STATIC ${folder_sources})
target_link_libraries(dsdn_folders PUBLIC dsdn_build dsdn_sinks dsdn_outgoing PRIVATE OpenSSL::Crypto)

# Import from Arweave and export to it.
file(GLOB arweave_sources CONFIGURE_DEPENDS arweave/*.c)
add_library(dsdn_arweave STATIC ${arweave_sources})
target_link_libraries(dsdn_arweave PUBLIC dsdn_client dsdn_folders PRIVATE PkgConfig::JANSSON PkgConfig::SODIUM)

# The wallet of `dsdn`.
file(GLOB wallet_sources CONFIGURE_DEPENDS wallet/*.c)
add_library(dsdn_wallet STATIC ${wallet_sources})
target_link_libraries(dsdn_wallet PUBLIC dsdn_client)

# Projects and their deployments.
pkg_check_modules(YAML REQUIRED IMPORTED_TARGET yaml-0.1)
pkg_check_modules(SQLITE REQUIRED IMPORTED_TARGET sqlite3)
file(GLOB deploy_sources CONFIGURE_DEPENDS deploy/*.c deploy/each/*.c deploy/service/*.c backup/*.c)
add_library(dsdn_deploy STATIC ${deploy_sources})
target_link_libraries(dsdn_deploy PUBLIC dsdn_catalog dsdn_client dsdn_folders dsdn_handler PRIVATE PkgConfig::YAML PkgConfig::SQLITE OpenSSL::Crypto)

# The templates of `dsdn init`.
set(examples ${PROJECT_SOURCE_DIR}/examples)
file(GLOB_RECURSE template_files CONFIGURE_DEPENDS RELATIVE ${examples} ${examples}/web-app/* ${examples}/ai-inference/* ${examples}/classifier/*
     ${examples}/data-pipeline/* ${examples}/storage-only/* ${examples}/service/* ${examples}/ledger/*)
list(FILTER template_files INCLUDE REGEX "(\\.(c|h|def|go|mod|py|html|mjs|csv|md|txt|yaml)|/input)$")
file(GLOB rust_files CONFIGURE_DEPENDS RELATIVE ${examples} ${examples}/ledger-rust/*.toml ${examples}/ledger-rust/*/*.toml
     ${examples}/ledger-rust/dsdn-ledger/src/*.rs) # dsdn-ledger is a link to the crate, of which each project gets a copy
foreach(name README.md index.html server.mjs ledger.mjs src/lib.rs stories/resale/story.txt)
  list(APPEND rust_files ledger-rust/${name})
endforeach()
list(APPEND template_files ${rust_files} render/README.md render/make-image.sh render/scene/main.pov)
list(JOIN template_files , names)
list(TRANSFORM template_files PREPEND ${examples}/)
add_custom_command(OUTPUT template_files.c DEPENDS ${template_files} ${PROJECT_SOURCE_DIR}/cmake/templates.cmake
                   COMMAND ${CMAKE_COMMAND} -DEXAMPLES=${examples} -DFILES=${names} -DTO=template_files.c
                           -P ${PROJECT_SOURCE_DIR}/cmake/templates.cmake)
target_sources(dsdn_deploy PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/template_files.c)

# libdsdn-client.so has what the exported functions need.  The linker takes it from the static libraries.
set(exports ${CMAKE_CURRENT_SOURCE_DIR}/shared/exports.map)
file(READ ${exports} text)
string(REGEX MATCHALL "dsdn_[a-z_]+" symbols "${text}")
list(TRANSFORM symbols PREPEND "LINKER:--undefined=")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${exports})
add_library(dsdn_client_shared SHARED shared/wabt_stub.c)
target_link_libraries(dsdn_client_shared PRIVATE dsdn_client)
target_link_options(dsdn_client_shared PRIVATE ${symbols} LINKER:--version-script=${exports},--as-needed)
if(NOT DSDN_SANITIZE) # a sanitizer's runtime is in the program
  target_link_options(dsdn_client_shared PRIVATE LINKER:--no-undefined)
endif()
set_target_properties(dsdn_client_shared PROPERTIES OUTPUT_NAME dsdn-client VERSION 1.0.0 SOVERSION 1 EXPORT_NAME client LINK_DEPENDS ${exports}
                                                    LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)

add_library(dsdn::client ALIAS dsdn_client_shared)
target_include_directories(dsdn_client_shared INTERFACE $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}>)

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
