/* newest.h: the newest protocol as the `version` of a test's genesis. */
#ifndef DSDN_TESTS_SUPPORT_NEWEST_H
#define DSDN_TESTS_SUPPORT_NEWEST_H

#include "roles/protocol.h"

enum { NEWEST_MAJOR = DSDN_PROTOCOL_NEWEST >> 32 };

#endif
