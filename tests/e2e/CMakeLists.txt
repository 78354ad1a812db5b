# Every test_*.sh runs real processes.  Its argument is the directory of the programs.
file(GLOB scripts CONFIGURE_DEPENDS test_*.sh)
if(TARGET phantom_libraries)
  file(GLOB phantom_scripts CONFIGURE_DEPENDS ../phantom/test_*.sh)
  list(APPEND scripts ${phantom_scripts})
endif()
foreach(script ${scripts}) # some send signals, which nohup or a background job would have them ignore
  get_filename_component(name ${script} NAME)
  dsdn_test(${name} TARGETS programs test-tools COMMAND env --default-signal bash ${script} $<TARGET_FILE_DIR:dsdn-replay>)
endforeach()
if(DSDN_SANITIZE STREQUAL "thread")
  set_property(TEST test_threads.sh APPEND PROPERTY LABELS threads)
  add_dependencies(threaded dsdn dsdn-coordinator dsdn-devnet dsdn-ingress dsdn-mirror dsdn-node dsdn-replay)
endif()
