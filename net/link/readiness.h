/* readiness.h: GET /ready for uptime monitors, on a port that serves them no other HTTP. */
#ifndef DSDN_NET_LINK_READINESS_H
#define DSDN_NET_LINK_READINESS_H

#include "net/envelope.h"

struct listener;

enum readiness_result { READINESS_OTHER_REQUEST, READINESS_INCOMPLETE, READINESS_ANSWERED };

/* readiness_answer reads nothing from the socket unless it answers, and never closes it.  code: the reason code; NULL: ready. */
enum readiness_result readiness_answer(int fd, const char *code, struct dsdn_envelope envelope);

/* listener_audit_readiness sets who writes the `audit` of a three-part response. */
void listener_audit_readiness(struct listener *l, dsdn_envelope_audit *audit, void *self);

#endif
