/* ids_setting.h: the variable of the environment that asks for the IDs of release 0.1.0
 * (client/files/old_ids.h). It is read here, because client/ does not read the environment. */
#ifndef DSDN_SERVICES_HOST_IDS_SETTING_H
#define DSDN_SERVICES_HOST_IDS_SETTING_H

#include <stdbool.h>

#define IDS_VARIABLE "DSDN_IDS"
#define IDS_OLD      "0.1.0"
#define IDS_NEW      "0.2.0"

bool ids_variable_is_old(void);

#endif
