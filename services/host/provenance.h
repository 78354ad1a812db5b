/* provenance.h: the `audit` of a daemon's three-part responses: the batch, root and DA reference that an
 * answer is from. */
#ifndef DSDN_SERVICES_HOST_PROVENANCE_H
#define DSDN_SERVICES_HOST_PROVENANCE_H

#include "net/envelope.h"

/* self is the host.  The members are named as in `dsdn --json`. */
dsdn_envelope_audit host_write_provenance;

#endif
