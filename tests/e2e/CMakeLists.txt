# Every test_*.sh runs real processes.  Its argument is the directory of the programs.
file(GLOB scripts CONFIGURE_DEPENDS test_*.sh)
# Sanitized libraries are not installed.  The other scripts named here start many processes whose parts have sanitized unit tests.
if(CMAKE_BUILD_TYPE STREQUAL "Debug")
  list(FILTER scripts EXCLUDE REGEX "test_(wasi|bucket|deploy|examples|json|dev.sh|s3_clients|certificate|fees|install|join|peer_history|names|client|compute|programs|stories|network|self_repair|member_returns|nodes|retire|committee|first_committee|peer_heights|peer_submit|handoff|ingress|routes|contract|audit|begin|upgrade|released_upgrade|mainnet|monitoring|mirror|big_files|erasure|dashboard|bad_layers|open_network|verifier|tutorials)")
  list(FILTER scripts EXCLUDE REGEX "test_lab_(bootstrap|closed|foreign|home|liars|partition|pins|pruned|transports)")
  list(FILTER scripts EXCLUDE REGEX "test_lab_lan")
  list(FILTER scripts EXCLUDE REGEX "test_sdk(_library|s)")
  list(FILTER scripts EXCLUDE REGEX "test_wallet")
  list(FILTER scripts EXCLUDE REGEX "test_guests")
  list(FILTER scripts EXCLUDE REGEX "test_wasi_link")
  list(FILTER scripts EXCLUDE REGEX "test_operations")
  list(FILTER scripts EXCLUDE REGEX "test_governance")
  list(FILTER scripts EXCLUDE REGEX "test_(genesis|faucet|pool).sh")
  list(FILTER scripts EXCLUDE REGEX "test_reports")
  list(FILTER scripts EXCLUDE REGEX "test_lab_soft")
endif()
if(NOT DSDN_SANITIZE STREQUAL "thread")
  list(FILTER scripts EXCLUDE REGEX "test_threads")
endif()
foreach(script ${scripts}) # some send signals, which nohup or a background job would have them ignore
  get_filename_component(name ${script} NAME_WE)
  add_test(NAME ${name} COMMAND env --default-signal bash ${script} $<TARGET_FILE_DIR:dsdn-replay>)
  set_tests_properties(${name} PROPERTIES LABELS e2e TIMEOUT 1200 COST 100) # they mostly wait, so they start first
  if(name MATCHES "^test_(cli_celestia|compute|dashboard|install|names|network|pay|programs|self_repair|service)$")
    set_tests_properties(${name} PROPERTIES COST 200) # the longest start before the others
  elseif(name MATCHES "^test_lab_(bootstrap|partition)$")
    set_tests_properties(${name} PROPERTIES COST 300) # they wait for timers of a minute
  endif()
endforeach()
if(DSDN_SANITIZE STREQUAL "thread")
  set_property(TEST test_threads APPEND PROPERTY LABELS threads)
  add_dependencies(threaded dsdn dsdn-coordinator dsdn-devnet dsdn-ingress dsdn-mirror dsdn-node dsdn-replay)
endif()
