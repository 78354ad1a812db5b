/* What most tests include. */
#include "cmake/precompiled/roles.h"
#include "roles/reducers.h"
#include "statemachine/follow.h"
