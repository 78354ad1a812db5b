/* skip.h: skips a cmocka case for lack of the facility that it is about.  scripts/test reports which. */
#ifndef DSDN_TESTS_SKIP_H
#define DSDN_TESTS_SKIP_H

#define skip_without(facility)                                                                               \
    do {                                                                                                     \
        print_message("[  NEEDS   ] %s\n", facility);                                                        \
        skip();                                                                                              \
    } while (0)

#define THE_SANDBOX "namespaces, for the sandbox"

#endif
