if(DSDN_SANITIZE) # what takes time is in the layers below
  add_compile_options(-O0)
endif()

file(GLOB sources CONFIGURE_DEPENDS *.c)
add_library(dsdn_client STATIC ${sources})
target_link_libraries(dsdn_client PUBLIC dsdn_service_host dsdn_exec)
