# What `cmake --install` puts where, and the Debian packages that `cpack` makes of it: dsdn has the programs, dsdn-dev the
# engine as static libraries and the client as a shared one.  `cpack` also makes the portable archive.
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)
set(root ${PROJECT_SOURCE_DIR})
set(doc ${CMAKE_INSTALL_DATAROOTDIR}/doc)

if(DSDN_PROGRAMS)
  set(programs dsdn dsdn-node dsdn-ingress dsdn-s3 dsdn-validator dsdn-host dsdn-replay dsdn-coordinator dsdn-devnet)
  set(not_installed "")
  foreach(program dsdn-mirror dsdn-dag-node dsdn-miner dsdn-wallet dsdn-signer) # these are optional
    if(TARGET ${program})
      list(APPEND programs ${program})
    else()
      list(APPEND not_installed PATTERN ${program}.1 EXCLUDE)
    endif()
  endforeach()
  install(TARGETS ${programs} RUNTIME COMPONENT programs)
  install(TARGETS dsdn-guest dsdn-wasi RUNTIME DESTINATION libexec/dsdn COMPONENT programs) # see dsdn_run_find_guest
  if(TARGET dsdn-lan) # sinks/sandbox/helper_program.h looks for it here
    install(TARGETS dsdn-lan RUNTIME DESTINATION libexec/dsdn COMPONENT programs)
  endif()
  # Each program prints what makes a shell complete it.  Of the two folders for zsh one is Debian's.
  set(links dsdn-agent storage-cli)
  set(bin $<TARGET_FILE_DIR:dsdn>)
  install(FILES ${bin}/dsdn-agent ${bin}/storage-cli TYPE BIN COMPONENT programs)
  if(TARGET dsdn-dag-node)
    install(FILES ${bin}/phantom-node ${bin}/phantom-miner ${bin}/phantom-signer TYPE BIN COMPONENT programs)
  endif()
  foreach(program ${programs} ${links})
    set(target ${program})
    if(program IN_LIST links)
      set(target dsdn)
    endif()
    add_custom_command(OUTPUT ${program}.bash _${program} ${program}.fish
                       COMMAND ${bin}/${program} completion bash >${program}.bash
                       COMMAND ${bin}/${program} completion zsh >_${program}
                       COMMAND ${bin}/${program} completion fish >${program}.fish
                       DEPENDS ${target})
    list(APPEND completions ${program}.bash _${program} ${program}.fish)
    set(made ${CMAKE_CURRENT_BINARY_DIR})
    install(FILES ${made}/${program}.bash DESTINATION ${CMAKE_INSTALL_DATAROOTDIR}/bash-completion/completions RENAME ${program}
            COMPONENT programs)
    install(FILES ${made}/_${program} DESTINATION ${CMAKE_INSTALL_DATAROOTDIR}/zsh/site-functions COMPONENT programs)
    install(FILES ${made}/_${program} DESTINATION ${CMAKE_INSTALL_DATAROOTDIR}/zsh/vendor-completions COMPONENT programs)
    install(FILES ${made}/${program}.fish DESTINATION ${CMAKE_INSTALL_DATAROOTDIR}/fish/vendor_completions.d COMPONENT programs)
  endforeach()
  add_custom_target(completions ALL DEPENDS ${completions})
  install(DIRECTORY ${root}/docs/man/ DESTINATION ${CMAKE_INSTALL_MANDIR}/man1 COMPONENT programs ${not_installed})
  install(DIRECTORY systemd/ DESTINATION lib/systemd/system COMPONENT programs)
  install(FILES systemd/dsdn-node.service DESTINATION lib/systemd/system RENAME dsdn-node@.service COMPONENT programs)
  install(DIRECTORY drop-ins DESTINATION ${CMAKE_INSTALL_DATAROOTDIR}/dsdn COMPONENT programs)
  # Alarms and a dashboard; the script that starts programs from one env file, and that file.
  install(DIRECTORY monitoring DESTINATION ${CMAKE_INSTALL_DATAROOTDIR}/dsdn COMPONENT programs PATTERN *.test.yml EXCLUDE)
  # What a machine needs before it runs Linux programs; the operator activates it.
  install(DIRECTORY compute-linux DESTINATION ${CMAKE_INSTALL_DATAROOTDIR}/dsdn COMPONENT programs)
  install(DIRECTORY closed-network containers DESTINATION ${CMAKE_INSTALL_DATAROOTDIR}/dsdn COMPONENT programs)
  install(DIRECTORY haproxy DESTINATION ${CMAKE_INSTALL_DATAROOTDIR}/dsdn COMPONENT programs)
  # The playbook, and the script that rehearses its page.  That has a copy of the page, because some systems leave out share/doc.
  install(DIRECTORY ansible DESTINATION ${CMAKE_INSTALL_DATAROOTDIR}/dsdn COMPONENT programs PATTERN __pycache__ EXCLUDE)
  install(PROGRAMS ${root}/scripts/launch-check ${root}/scripts/live-test DESTINATION ${CMAKE_INSTALL_DATAROOTDIR}/dsdn COMPONENT programs)
  install(FILES ${root}/scripts/launch-trial.sh ${root}/tests/support/tcp_proxy.py ${root}/docs/guide/pilot.md
          DESTINATION ${CMAKE_INSTALL_DATAROOTDIR}/dsdn COMPONENT programs)
  install(PROGRAMS ${root}/scripts/light-node.py DESTINATION ${CMAKE_INSTALL_DATAROOTDIR}/dsdn COMPONENT programs) # of dsdn-celestia.service
  install(PROGRAMS ${root}/scripts/run-mainnet.sh ${root}/scripts/estimate-rewards.py ${root}/scripts/pilot-report.py
          DESTINATION ${CMAKE_INSTALL_DATAROOTDIR}/dsdn COMPONENT programs)
  install(FILES ${root}/scripts/replay_json.py DESTINATION ${CMAKE_INSTALL_DATAROOTDIR}/dsdn COMPONENT programs)
  install(FILES ${root}/.env.mainnet.example DESTINATION ${CMAKE_INSTALL_DATAROOTDIR}/dsdn COMPONENT programs)
  install(DIRECTORY ${root}/docs DESTINATION ${doc}/dsdn COMPONENT programs)
  install(DIRECTORY ${root}/examples/celestia-log ${root}/examples/celestia-network # these need only dsdn-replay
          DESTINATION ${doc}/dsdn/examples USE_SOURCE_PERMISSIONS COMPONENT programs PATTERN report.html EXCLUDE)
  install(FILES ${root}/README.md ${root}/CHANGELOG.md ${root}/LICENSE DESTINATION ${doc}/dsdn COMPONENT programs)
  install(FILES ${root}/LICENSE DESTINATION ${doc}/dsdn RENAME copyright COMPONENT programs)
endif()

set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS headers.txt)
file(STRINGS headers.txt headers REGEX "^[^#]")
foreach(header ${headers})
  get_filename_component(folder dsdn/${header} DIRECTORY)
  string(REPLACE dsdn/sdks/ledger/c dsdn-wasm folder ${folder})
  install(FILES ${root}/${header} DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/${folder} COMPONENT development)
endforeach()
install(FILES ${PROJECT_BINARY_DIR}/include/statemachine/release.h DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/dsdn/statemachine
        COMPONENT development)
install(DIRECTORY ${root}/docs/examples DESTINATION ${doc}/dsdn-dev COMPONENT development)
install(FILES ${root}/LICENSE DESTINATION ${doc}/dsdn-dev RENAME copyright COMPONENT development)

# find_package(dsdn): dsdn::roles, dsdn::statemachine and dsdn::log.
set(cmake_dir ${CMAKE_INSTALL_LIBDIR}/cmake/dsdn)
foreach(library module log statemachine roles)
  set_target_properties(dsdn_${library} PROPERTIES EXPORT_NAME ${library})
endforeach()
set_target_properties(dsdn_build PROPERTIES EXPORT_NAME headers)
install(TARGETS dsdn_build dsdn_module dsdn_log dsdn_statemachine dsdn_roles EXPORT dsdn ARCHIVE COMPONENT development
        INCLUDES DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/dsdn)
install(EXPORT dsdn NAMESPACE dsdn:: FILE dsdn-targets.cmake DESTINATION ${cmake_dir} COMPONENT development)
write_basic_package_version_file(dsdn-config-version.cmake COMPATIBILITY SameMajorVersion) # a release keeps what earlier ones installed
install(FILES dsdn-config.cmake dsdn-catalogue.cmake dsdn-sources.cmake dsdn-stories.cmake stories.c ${CMAKE_CURRENT_BINARY_DIR}/dsdn-config-version.cmake DESTINATION ${cmake_dir}
        COMPONENT development)

# pkg-config: paths are relative to dsdn.pc, so that an installation can be moved.
file(RELATIVE_PATH includedir ${CMAKE_INSTALL_FULL_LIBDIR}/pkgconfig ${CMAKE_INSTALL_FULL_INCLUDEDIR}/dsdn)
configure_file(dsdn.pc.in dsdn.pc @ONLY)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/dsdn.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT development)

# A ledger's rules as WebAssembly: dsdn_add_catalogue with WASM, or dsdn-wasm for pkg-config.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${root}/sdks/ledger/c/flags.txt)
file(STRINGS ${root}/sdks/ledger/c/flags.txt wasm_flags)
list(JOIN wasm_flags " " wasm_flags)
configure_file(dsdn-wasm.pc.in dsdn-wasm.pc @ONLY)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/dsdn-wasm.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT development)

# The client library: dsdn::client, or dsdn-client for pkg-config.
if(DSDN_PROGRAMS)
  install(TARGETS dsdn_client_shared EXPORT dsdn LIBRARY COMPONENT development INCLUDES DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/dsdn)
  install(FILES ${root}/client/dsdn.h DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/dsdn/client COMPONENT development)
  configure_file(dsdn-client.pc.in dsdn-client.pc @ONLY)
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/dsdn-client.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT development)
  set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_SHLIBDEPS ON)
endif()

# The SDK: dsdn::sdk, or dsdn-sdk for pkg-config.  The library comes with the programs, because Python loads it without the header.
if(DSDN_PROGRAMS)
  install(TARGETS dsdn_sdk EXPORT dsdn-sdk LIBRARY COMPONENT programs NAMELINK_COMPONENT development
          INCLUDES DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/dsdn)
  install(EXPORT dsdn-sdk NAMESPACE dsdn:: FILE dsdn-sdk-targets.cmake DESTINATION ${cmake_dir} COMPONENT programs)
  install(FILES ${root}/sdks/c/dsdn_sdk.h DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/dsdn COMPONENT development)
  set(includedir "\${pcfiledir}/${includedir}")
  configure_file(${root}/sdks/c/dsdn-sdk.pc.in dsdn-sdk.pc @ONLY)
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/dsdn-sdk.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT development)
endif()

# Packages must not depend on the time or the umask (docs/reference/reproducible-builds.md).
configure_file(reproducible.cmake.in reproducible.cmake @ONLY)
configure_file(whole.cmake.in whole.cmake @ONLY)

# The portable archive (archive/pack).  Its programs are linked with a run path that leads nowhere, which their copies in the archive
# overwrite and an installation removes.  It is a DT_RPATH, since a DT_RUNPATH would not apply to the libraries' own dependencies.
if(DSDN_PROGRAMS AND NOT DSDN_SANITIZE)
  set(portable bin/dsdn bin/dsdn-replay libexec/dsdn/dsdn-guest libexec/dsdn/dsdn-wasi)
  if(TARGET dsdn-lan)
    list(APPEND portable libexec/dsdn/dsdn-lan)
  endif()
  configure_file(archive/archive.cmake.in archive.cmake @ONLY)
  set(CPACK_POST_BUILD_SCRIPTS ${CMAKE_CURRENT_BINARY_DIR}/archive.cmake)
  add_custom_target(archive COMMAND ${CMAKE_COMMAND} -P ${CMAKE_CURRENT_BINARY_DIR}/archive.cmake
                    WORKING_DIRECTORY ${PROJECT_BINARY_DIR} VERBATIM)
  foreach(path ${portable})
    get_filename_component(program ${path} NAME)
    add_dependencies(archive ${program})
    if(program STREQUAL "dsdn-guest") # static
      continue()
    endif()
    target_link_options(${program} PRIVATE LINKER:--disable-new-dtags,-rpath,/nonexistent/dsdn-run-path)
    if(NOT CMAKE_INSTALL_RPATH AND CMAKE_INSTALL_BINDIR STREQUAL "bin")
      install(CODE "file(RPATH_REMOVE FILE \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/${path}\")" COMPONENT programs)
    endif()
  endforeach()
endif()

if(DSDN_PROGRAMS AND NOT TARGET dsdn-mirror)
  message(STATUS "Left out: the Debian packages, which must contain dsdn-mirror")
  return()
endif()
set(CPACK_GENERATOR DEB)
set(CPACK_PROJECT_CONFIG_FILE ${CMAKE_CURRENT_BINARY_DIR}/reproducible.cmake)
set(CPACK_PRE_BUILD_SCRIPTS ${CMAKE_CURRENT_BINARY_DIR}/whole.cmake ${CMAKE_CURRENT_SOURCE_DIR}/debian/before.cmake)
list(APPEND CPACK_POST_BUILD_SCRIPTS ${CMAKE_CURRENT_SOURCE_DIR}/debian/after.cmake)
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_PACKAGE_CONTACT "The DSDN authors")
set(CPACK_STRIP_FILES ON)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_COMPONENTS_ALL development)
if(DSDN_PROGRAMS)
  list(APPEND CPACK_COMPONENTS_ALL programs)
  set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_SHLIBDEPS ON) # what libdsdn-client.so links, such as ISA-L
endif()
set(CPACK_COMPONENT_PROGRAMS_DESCRIPTION "event-sourced replay engine of a storage network: programs")
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_NAME dsdn)
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_SECTION net)
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_SUGGESTS "erofs-utils, qemu-system-x86, skopeo, umoci, python3-pip, npm, restic") # images and backups
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_RECOMMENDS "clang, lld, wasi-libc, libclang-rt-dev-wasm32") # C in `dsdn deploy` and the playground
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_CONTROL_EXTRA ${CMAKE_CURRENT_SOURCE_DIR}/debian/postinst
                                                ${CMAKE_CURRENT_SOURCE_DIR}/debian/prerm)
set(CPACK_COMPONENT_DEVELOPMENT_DESCRIPTION "event-sourced replay engine of a storage network: libraries and headers")
set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_NAME dsdn-dev)
set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_DEPENDS
    "pkg-config, libssl-dev (>= 3.0), libsodium-dev, libzstd-dev, libjansson-dev, liblmdb-dev")
if(DSDN_PROGRAMS) # it has the library that libdsdn-sdk.so and dsdn::sdk refer to
  string(APPEND CPACK_DEBIAN_DEVELOPMENT_PACKAGE_DEPENDS ", dsdn (= ${PROJECT_VERSION})")
endif()
include(CPack)
