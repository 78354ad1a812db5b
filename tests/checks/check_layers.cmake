cmake_minimum_required(VERSION 4.4)
# Checks the architecture (docs/explanation/architecture.md): the direction of includes, where reducers are, who may use threads, and who
# may name Celestia's client.
#
# place(FOLDER ALLOWED...) declares a place, which may include itself and the places that follow.  A file belongs to the innermost one.
set(places "")
macro(place folder)
  list(APPEND places ${folder})
  set(allowed_${folder} ${folder} ${ARGN})
endmacro()

# The engine, and what every product may use.
place(log)
place(statemachine log)
place(roles log statemachine)
place(net log)
place(adapters log net)
place(sinks/wasm log statemachine roles)
place(sinks ${allowed_sinks/wasm} net)
place(views ${allowed_roles} net)
place(services/host ${allowed_sinks} adapters views)
set(host ${allowed_services/host})
foreach(service lan mirror sequencer)
  place(services/${service} ${host})
endforeach()

# The ledger and the audit use nothing of storage or compute.
set(P products)
place(${P}/ledger/module ${allowed_sinks/wasm})
place(${P}/ledger/service ${host} services/sequencer ${P}/ledger/module)
place(${P}/audit ${host})
place(${P}/audit/browser ${allowed_${P}/audit} ${P}/ledger/module)

# Storage uses nothing of compute.  In both, only the subfolders that are named here may use the host.
place(${P}/storage ${allowed_sinks})
place(${P}/storage/remote ${host} ${P}/storage)
set(storage ${allowed_${P}/storage/remote})
place(${P}/storage/s3 ${storage})
place(${P}/compute ${allowed_${P}/storage} ${P}/compute/guest)
place(${P}/compute/guest log net sinks ${P}/compute)
set(both ${storage} ${P}/compute ${P}/compute/guest)

# What they add to the audit, to the node and to the client.
place(${P}/storage/browser ${P}/storage ${allowed_${P}/audit/browser})
place(${P}/compute/audit ${P}/storage ${P}/compute ${allowed_${P}/audit})
place(${P}/storage/node ${storage} ${P}/network/node)
place(${P}/compute/node ${both} ${P}/network/node)
place(${P}/storage/client ${storage} client)
place(${P}/compute/client ${both} client ${P}/storage/client)

place(${P}/network/node ${both} ${P}/storage/node ${P}/compute/node)
place(${P}/network/coordinator ${storage} services/sequencer)
place(${P}/network/validator ${both})
place(${P}/network/gateway ${both})
place(client ${allowed_${P}/compute/client})
place(sdks/c ${allowed_client})
set(below_apps ${places})
place(apps ${below_apps})

# A part of Phantom may include the parts before it, except that the commit rule stands alone.  Only those that do I/O for others may use
# more of DSDN than the engine.
set(earlier "")
macro(phantom part)
  place(${P}/phantom/${part} ${earlier} ${ARGN})
  list(APPEND earlier ${P}/phantom/${part})
endmacro()
phantom(crypto log)
phantom(dag log)
list(REMOVE_ITEM allowed_${P}/phantom/dag ${P}/phantom/crypto)
foreach(part rules seat duties wallet)
  phantom(${part} log statemachine)
endforeach()
phantom(signer log statemachine net)
phantom(views ${allowed_views})
phantom(node ${host})
phantom(apps ${host} apps)
# The only other files that may include Phantom, when it is built.
set(phantom_users "^apps/(replay/main|mirror/main|reference)\\.c$")

# docs/contributing/source-tree.md#threads gives the reasons.
set(threads "net/(workers|channel/channel|rpc/resolve|link/identity|link/quic/endpoint|http|service)\\.c"
    log/ statemachine/ sinks/chunks/ sinks/wasm/
    ${P}/audit/browser/include/ ${P}/audit/browser/threads\\.c ${P}/audit/browser/portable/crc32c\\.c
    "${P}/compute/guest/(machine|probe|disk/)" "${P}/compute/(runtimes|wasi|workload)/"
    ${P}/ledger/module/ ${P}/ledger/service/outcome_file\\.c
    "${P}/phantom/(crypto/|apps/miner/)"
    "${P}/storage/(files/hash_thread\\.c|buckets/(packs|mirror_thread))"
    "sdks/c/(handle\\.c|call\\.c|isal\\.c|private\\.h)")
list(JOIN threads "|" threads)
# Everything else goes through the DA interface.  These make or check Celestia's own proofs, or diagnose a Celestia node.
set(celestia "^(adapters/|${P}/audit/|apps/(devnet|replay)/|apps/coordinator/estimate.c|${P}/network/coordinator/mock_)")
# Headers in a subfolder of these are private to that subfolder, with all folders below it.
set(private_rooms log statemachine)
set(inner_room "^((log|statemachine)/[a-z0-9_]+)/.*")
# Features (the lines of roles/modules.def) see each other through queries.h, effects.h and price.h only.
file(STRINGS ${SOURCE_DIR}/roles/modules.def features REGEX "^#include DSDN_OF")
string(REGEX REPLACE "#include DSDN_OF.([a-z_]+)." "roles/\\1" features "${features}")

# Sets the variable to the place of a folder, or to nothing.
macro(find_place variable folder)
  if(NOT DEFINED place_of_${folder})
    set(outer "${folder}")
    while(outer AND NOT outer IN_LIST places)
      cmake_path(GET outer PARENT_PATH outer)
    endwhile()
    set(place_of_${folder} "${outer}")
  endif()
  set(${variable} "${place_of_${folder}}")
endmacro()

set(patterns sdks/c/*.c sdks/c/*.h) # the bindings and the examples use only dsdn_sdk.h
foreach(folder log net adapters statemachine roles sinks views services products client apps)
  list(APPEND patterns ${folder}/*.c ${folder}/*.h ${folder}/*.def)
endforeach()
list(TRANSFORM patterns PREPEND ${SOURCE_DIR}/)
file(GLOB_RECURSE sources RELATIVE ${SOURCE_DIR} ${patterns})
list(FILTER sources EXCLUDE REGEX "^sdks/c/examples/")

set(bad "")
set(count 0)
set(reducer_files 0)
foreach(source ${sources})
  get_filename_component(room ${source} DIRECTORY)
  find_place(place "${room}")
  string(REGEX REPLACE "${inner_room}" "\\1" room "${room}")
  if(NOT place)
    list(APPEND bad "${source}: its folder has no place in this check")
    continue()
  endif()
  file(STRINGS ${SOURCE_DIR}/${source} includes REGEX "^[ \t]*#[ \t]*include[ \t]+\"|^[ \t]*#[ \t]*define[ \t]+DSDN_[A-Z]+_DEF[ \t]+\"")
  file(STRINGS ${SOURCE_DIR}/${source} special REGEX "pthread_|<threads.h>|uv_(thread|mutex|rwlock|queue_work)|dsdn_reduce_[a-z]")
  if(special MATCHES "pthread_|<threads.h>|uv_" AND NOT source MATCHES "^(${threads})")
    list(APPEND bad "${source}: uses threads or locks: make it a job of net/workers.h")
  endif()
  if(special MATCHES "dsdn_reduce_" AND place STREQUAL "roles")
    math(EXPR reducer_files "${reducer_files} + 1")
  elseif(special MATCHES "dsdn_reduce_")
    list(APPEND bad "${source}: names a reducer, which belongs in roles/")
  endif()
  foreach(line ${includes})
    math(EXPR count "${count} + 1")
    string(REGEX REPLACE "^[^\"]*\"([^\"]*)\".*$" "\\1" path "${line}")
    get_filename_component(target_room ${path} DIRECTORY)
    find_place(target "${target_room}")
    string(REGEX REPLACE "${inner_room}" "\\1" target_room "${target_room}")
    if(target MATCHES "/phantom/" AND source MATCHES "${phantom_users}")
    elseif(NOT target IN_LIST allowed_${place})
      list(APPEND bad "${source}: includes ${path}, against the arrows")
    elseif(target STREQUAL "${P}/compute/guest" AND NOT place STREQUAL target AND NOT path MATCHES "/(format|streams|machine).h$")
      list(APPEND bad "${source}: includes ${path}, which is not what a guest speaks")
    elseif(path MATCHES "^(services|${P}/(ledger/service|network|storage/(node|remote|s3)|compute/node))/.*private.h$"
           AND NOT target_room STREQUAL room AND NOT (place MATCHES "/node$" AND target STREQUAL "${P}/network/node"))
      list(APPEND bad "${source}: includes ${path}, which is private to its service")
    elseif(target_room MATCHES "^adapters/celestia" AND NOT source MATCHES "${celestia}")
      list(APPEND bad "${source}: includes ${path}: use the DA interface, adapters/da.h")
    elseif(path MATCHES "^(log/text/[a-z0-9_]+|log/system/env_file|log/store/system/(remove_tree|suspend)|log/archive/in_place|log/codec/(batch_form|filter_warning)|log/timing/block_time|log/fork_choice/candidate_header|statemachine/follow/(owned_height|publishers|second_copy)|statemachine/engine/(books|changed_rows|choose|excerpt|hooks|meter|migrated|nonces|pause|print|reducer_check|rule_watch)|statemachine/state/(sparse|fork_join|tree_fill|reshape|undo_log)).h$") # shared, but not installed
    elseif(target_room STREQUAL "log/lists") # installed
    elseif(place STREQUAL "${P}/audit/browser" AND target_room MATCHES "^(log/hash|statemachine/state)$") # it replaces parts of them
    elseif(target IN_LIST private_rooms AND NOT target_room STREQUAL target AND NOT target_room STREQUAL room)
      list(APPEND bad "${source}: includes ${path}, which is private to its room")
    elseif(room IN_LIST features AND target_room IN_LIST features AND NOT target_room STREQUAL room
           AND NOT path MATCHES "/(queries|effects|price).h$")
      list(APPEND bad "${source}: includes ${path}, which is private to its feature")
    endif()
  endforeach()
endforeach()
list(LENGTH features feature_cnt)
if(count LESS 100 OR feature_cnt LESS 5 OR reducer_files LESS 5)
  message(FATAL_ERROR "only ${count} includes, ${feature_cnt} features and ${reducer_files} files of reducers were found: "
                      "the check looks at the wrong tree")
endif()
if(bad)
  string(REPLACE ";" "\n" bad "${bad}")
  message(FATAL_ERROR "violations of the architecture:\n${bad}")
endif()
message("${count} includes, all in the right direction")
