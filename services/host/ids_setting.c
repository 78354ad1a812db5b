#include "services/host/ids_setting.h"

#include <stdlib.h>
#include <string.h>

bool ids_variable_is_old(void)
{
    const char *release = getenv(IDS_VARIABLE);
    return release && strcmp(release, IDS_OLD) == 0;
}
