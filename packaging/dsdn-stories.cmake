# dsdn_add_stories(FOLDER [PREFIX NAME] [CATALOGUE SYMBOL] [LIBRARY TARGET])
#
# Makes a test of each story in FOLDER, that is of each FOLDER/*/story.txt: PREFIX_ and the name of its folder (PREFIX is
# `story` where nothing is said).  Stories are about the network of dsdn, or about a catalogue of one's own: CATALOGUE is the
# name of its `const struct dsdn_catalogue`, LIBRARY the target that has it.  What happens in them is what
# `dsdn-replay fixture check` does (docs/reference/fixtures.md).
#
# The program behind the tests is the target dsdn_stories_SYMBOL.  It also writes expect.txt:
#     dsdn_stories_SYMBOL record FOLDER/new-one     dsdn_stories_SYMBOL bless FOLDER/changed-one
set(DSDN_STORIES_SOURCE ${CMAKE_CURRENT_LIST_DIR}/stories.c CACHE INTERNAL "")

function(dsdn_add_stories folder)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "PREFIX;CATALOGUE;LIBRARY" "")
  if(arg_UNPARSED_ARGUMENTS)
    message(FATAL_ERROR "dsdn_add_stories: what is ${arg_UNPARSED_ARGUMENTS}?")
  endif()
  if(NOT arg_PREFIX)
    set(arg_PREFIX story)
  endif()
  if(NOT arg_CATALOGUE)
    set(arg_CATALOGUE dsdn_catalogue)
  endif()
  set(program dsdn_stories_${arg_CATALOGUE})
  if(NOT TARGET ${program})
    add_executable(${program} ${DSDN_STORIES_SOURCE})
    target_compile_definitions(${program} PRIVATE DSDN_STORIES_OF=${arg_CATALOGUE})
    target_link_libraries(${program} PRIVATE ${arg_LIBRARY} dsdn::roles)
  endif()
  get_filename_component(folder ${folder} ABSOLUTE)
  file(GLOB stories CONFIGURE_DEPENDS ${folder}/*/story.txt)
  if(NOT stories)
    message(WARNING "dsdn_add_stories: no story in ${folder}: a story is a folder with story.txt")
  endif()
  foreach(story ${stories})
    get_filename_component(story ${story} DIRECTORY)
    get_filename_component(name ${story} NAME)
    add_test(NAME ${arg_PREFIX}_${name} COMMAND ${program} check ${story})
  endforeach()
endfunction()
