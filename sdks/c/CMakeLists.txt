add_compile_options(${DSDN_UPPER_LAYER})

# libdsdn-sdk.so.1 (dsdn_sdk.h).  Unit tests link the objects.
file(GLOB sources CONFIGURE_DEPENDS *.c)
add_library(dsdn_sdk_objects OBJECT ${sources})
target_link_libraries(dsdn_sdk_objects PUBLIC dsdn_deploy dsdn_dev dsdn_folders dsdn_client PkgConfig::JANSSON PkgConfig::SODIUM OpenSSL::Crypto Threads::Threads ${CMAKE_DL_LIBS})
set_source_files_properties(isal.c PROPERTIES INCLUDE_DIRECTORIES "${ISAL_INCLUDE_DIRS}")

# It is never unloaded, because its threads and those of its dependencies may outlive a dlclose.
set(exports ${CMAKE_CURRENT_SOURCE_DIR}/exports.map)
add_library(dsdn_sdk SHARED ${PROJECT_SOURCE_DIR}/client/shared/wabt_stub.c)
target_link_libraries(dsdn_sdk PRIVATE dsdn_sdk_objects)
target_link_options(dsdn_sdk PRIVATE LINKER:--version-script=${exports},--as-needed,-z,nodelete)
if(NOT DSDN_SANITIZE) # a sanitizer's runtime is in the program
  target_link_options(dsdn_sdk PRIVATE LINKER:--no-undefined)
endif()
set_target_properties(dsdn_sdk PROPERTIES OUTPUT_NAME dsdn-sdk VERSION 1.0.0 SOVERSION 1 EXPORT_NAME sdk LINK_DEPENDS ${exports}
                                          LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)
target_include_directories(dsdn_sdk INTERFACE $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}>)
add_library(dsdn::sdk ALIAS dsdn_sdk)

# For programs that use the library without installing it.
set(includedir ${CMAKE_CURRENT_SOURCE_DIR})
configure_file(dsdn-sdk.pc.in ${CMAKE_BINARY_DIR}/lib/pkgconfig/dsdn-sdk.pc @ONLY)
