/* What most files of daemons and clients include. */
#include "cmake/precompiled/roles.h"
#include "statemachine/follow.h"

#include <unistd.h>
#include <uv.h>
