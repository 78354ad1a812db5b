/* What most files include (cmake/precompiled.cmake). */
#include "log/batch.h"
#include "log/error.h"
#include "log/events.h"
#include "log/genesis.h"
#include "log/hash.h"
#include "log/io.h"
#include "log/json.h"
#include "log/source.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
