/* What most files that read the state include. */
#include "cmake/precompiled/log.h"
#include "roles/codes.h"
#include "roles/events.h"
#include "roles/tables.h"
#include "statemachine/engine.h"
