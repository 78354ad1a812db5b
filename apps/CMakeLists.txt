if(DSDN_SANITIZE) # what takes time is in the libraries
  add_compile_options(-O0)
endif()

# Process entry points: wiring only.  The command line is the same for all.
file(GLOB cli_sources CONFIGURE_DEPENDS cli/*.c)
add_library(dsdn_cli STATIC ${cli_sources})
target_link_libraries(dsdn_cli PUBLIC dsdn_build dsdn_log)

# Programs that live by a log read it the same way.
file(GLOB follower_sources CONFIGURE_DEPENDS follower/*.c)
add_library(dsdn_follower STATIC ${follower_sources})
target_link_libraries(dsdn_follower PUBLIC dsdn_build dsdn_cli dsdn_adapters dsdn_sinks dsdn_roles dsdn_statemachine dsdn_net dsdn_log
                                    PRIVATE PkgConfig::JANSSON)

# What a log comes to, as a page that `dsdn-coordinator serve` and `dsdn-replay serve` answer with (docs/dashboard.md).
file(GLOB dashboard_sources CONFIGURE_DEPENDS dashboard/*.c)
foreach(file dashboard.html:dashboard_html style.css:dashboard_css script.js:dashboard_js parts.js:dashboard_parts_js behind.js:dashboard_behind_js
        files.js:dashboard_files_js money.js:dashboard_money_js computing.js:dashboard_computing_js)
  string(REPLACE ":" ";" file ${file})
  list(GET file 0 from)
  list(GET file 1 name)
  add_custom_command(OUTPUT ${name}.c
                     COMMAND ${CMAKE_COMMAND} -DFROM=${CMAKE_CURRENT_SOURCE_DIR}/dashboard/${from} -DTO=${name}.c -DNAME=${name}
                             -P ${CMAKE_CURRENT_SOURCE_DIR}/embed.cmake
                     DEPENDS dashboard/${from} embed.cmake)
  list(APPEND dashboard_sources ${CMAKE_CURRENT_BINARY_DIR}/${name}.c)
endforeach()
add_library(dsdn_dashboard STATIC ${dashboard_sources})
target_link_libraries(dsdn_dashboard PUBLIC dsdn_build dsdn_follower dsdn_roles dsdn_statemachine dsdn_net dsdn_log)

file(GLOB replay_sources CONFIGURE_DEPENDS replay/*.c)
# The page of `dsdn-replay report` is a file of its own, and a part of the program.
add_custom_command(OUTPUT page_html.c
                   COMMAND ${CMAKE_COMMAND} -DFROM=${CMAKE_CURRENT_SOURCE_DIR}/replay/page.html -DTO=page_html.c -DNAME=page_html
                           -P ${CMAKE_CURRENT_SOURCE_DIR}/embed.cmake
                   DEPENDS replay/page.html embed.cmake)
add_executable(dsdn-replay ${replay_sources} ${CMAKE_CURRENT_BINARY_DIR}/page_html.c)
pkg_check_modules(SQLITE REQUIRED IMPORTED_TARGET sqlite3)
target_link_libraries(dsdn-replay PRIVATE dsdn_build dsdn_cli dsdn_exec dsdn_dashboard dsdn_follower dsdn_adapters dsdn_roles dsdn_statemachine
                                          dsdn_net dsdn_log PkgConfig::SQLITE)

# Prints docs/reference/ from the programs' own tables; scripts/reference writes the files.
add_executable(dsdn-reference reference.c)
target_link_libraries(dsdn-reference PRIVATE dsdn_build dsdn_roles dsdn_statemachine dsdn_log)

# A Celestia-compatible node for one machine (docs/devnet.md).
file(GLOB devnet_sources CONFIGURE_DEPENDS devnet/*.c)
add_executable(dsdn-devnet ${devnet_sources})
target_link_libraries(dsdn-devnet PRIVATE dsdn_build dsdn_cli dsdn_adapters dsdn_log)

# The authority of a network: takes bundles, publishes batches (docs/publishing.md).
file(GLOB coordinator_sources CONFIGURE_DEPENDS coordinator/*.c)
add_executable(dsdn-coordinator ${coordinator_sources})
pkg_check_modules(CURL REQUIRED IMPORTED_TARGET libcurl>=7.87)
target_link_libraries(dsdn-coordinator PRIVATE dsdn_build dsdn_cli dsdn_dashboard dsdn_follower dsdn_adapters dsdn_sinks dsdn_roles dsdn_statemachine dsdn_net
                                               dsdn_log PkgConfig::JANSSON PkgConfig::CURL)

# What people say to a network: events, signed by all whom they need (docs/publishing.md).
file(GLOB dsdn_sources CONFIGURE_DEPENDS dsdn/*.c)
add_executable(dsdn ${dsdn_sources})
target_link_libraries(dsdn PRIVATE dsdn_build dsdn_cli dsdn_follower dsdn_adapters dsdn_exec dsdn_sinks dsdn_roles dsdn_statemachine
                                   dsdn_log PkgConfig::JANSSON)

# The user's program has two more names.
foreach(name dsdn-agent storage-cli)
  add_custom_command(TARGET dsdn POST_BUILD COMMAND ${CMAKE_COMMAND} -E create_symlink dsdn $<TARGET_FILE_DIR:dsdn>/${name})
endforeach()

# A storage node (docs/node.md).
file(GLOB node_sources CONFIGURE_DEPENDS node/*.c)
add_executable(dsdn-node ${node_sources})
target_link_libraries(dsdn-node PRIVATE dsdn_build dsdn_cli dsdn_follower dsdn_adapters dsdn_exec dsdn_sinks dsdn_roles dsdn_statemachine
                                        dsdn_net dsdn_log)

# A member of the quorum, or the emergency store (docs/fallback.md).
file(GLOB validator_sources CONFIGURE_DEPENDS validator/*.c)
add_executable(dsdn-validator ${validator_sources} node/post.c) # it submits bundles as a node does
target_link_libraries(dsdn-validator PRIVATE dsdn_build dsdn_cli dsdn_follower dsdn_adapters dsdn_sinks dsdn_roles dsdn_statemachine
                                             dsdn_net dsdn_log)

# Public files for browsers (docs/gateway.md).
file(GLOB ingress_sources CONFIGURE_DEPENDS ingress/*.c)
add_executable(dsdn-ingress ${ingress_sources})
target_link_libraries(dsdn-ingress PRIVATE dsdn_build dsdn_cli dsdn_follower dsdn_adapters dsdn_sinks dsdn_roles dsdn_statemachine
                                           dsdn_net dsdn_log)

# The state in PostgreSQL (docs/mirror.md).
file(GLOB mirror_program_sources CONFIGURE_DEPENDS mirror/*.c)
add_executable(dsdn-mirror ${mirror_program_sources})
target_link_libraries(dsdn-mirror PRIVATE dsdn_build dsdn_cli dsdn_follower dsdn_adapters dsdn_mirror dsdn_roles dsdn_statemachine
                                          dsdn_net dsdn_log)
