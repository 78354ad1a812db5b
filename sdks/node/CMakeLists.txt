# npm builds the addon when the package is installed (build.js).  This target only tells clang-tidy and editors its flags.
find_program(NODE_PROGRAM node)
get_filename_component(node_bin "${NODE_PROGRAM}" REALPATH)
get_filename_component(node_bin "${node_bin}" DIRECTORY)
if(EXISTS ${node_bin}/../include/node/node_api.h)
  add_library(dsdn_node_addon OBJECT EXCLUDE_FROM_ALL addon.c)
  target_include_directories(dsdn_node_addon SYSTEM PRIVATE ../c ${node_bin}/../include/node)
  target_compile_options(dsdn_node_addon PRIVATE -Wno-missing-prototypes) # for a function that NAPI_MODULE_INIT defines
endif()
