# dsdn-guest runs where there are no libraries, so it is static and never instrumented.
file(GLOB sources CONFIGURE_DEPENDS *.c disk/*.c kept/*.c service/*.c)
set(shared log/error.c net/mux/mux.c net/mux/join.c products/compute/wasi/image.c products/compute/runtimes/vm/filter.c
           products/compute/runtimes/vm/privileges.c products/compute/service/kept.c)
list(TRANSFORM shared PREPEND ${PROJECT_SOURCE_DIR}/)
foreach(property COMPILE_OPTIONS LINK_OPTIONS)
  get_directory_property(options ${property})
  list(FILTER options EXCLUDE REGEX "sanitize|coverage")
  set_property(DIRECTORY PROPERTY ${property} ${options})
endforeach()
add_executable(dsdn-guest ${sources} ${shared})
target_compile_options(dsdn-guest PRIVATE -O2 -ffunction-sections)
target_link_options(dsdn-guest PRIVATE -static LINKER:--gc-sections)
target_link_libraries(dsdn-guest PRIVATE dsdn_build dsdn_filters Threads::Threads ${SECCOMP_LDFLAGS} ${SODIUM_LDFLAGS}) # libsodium for SipHash
target_include_directories(dsdn-guest PRIVATE ${SECCOMP_INCLUDE_DIRS} ${SODIUM_INCLUDE_DIRS})
add_dependencies(dsdn dsdn-guest)
add_dependencies(dsdn-node dsdn-guest)
