/* drift_report.h: the part of `dsdn network status` about Celestia's block time. */
#ifndef DSDN_APPS_DSDN_DRIFT_REPORT_H
#define DSDN_APPS_DSDN_DRIFT_REPORT_H

#include "services/host/follower.h"
#include "views/network/network.h"

/* Reports what has drifted (sinks/safety/drift.h), with the commands that correct it.  True: something has.
 */
bool drift_report(const struct report *r, const struct follower *f, const struct network_view *v);

#endif
