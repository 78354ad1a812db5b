/* denying.h: --denied, --follow-blocklist and --erase-denied in a running node: reads the list, erases files,
 * and tells the operator. The decisions are in sinks/node/denial.h. */
#ifndef DSDN_STORAGE_NODE_DENYING_H
#define DSDN_STORAGE_NODE_DENYING_H

#include "log/error.h"

struct dsdn_text;
struct node_service;
struct request;

/* denying_open leaves p->denying NULL without those options; the others then do nothing. */
int denying_open(struct node_service *p, struct dsdn_error *error);
void denying_close(struct node_service *p);
void denying_reload(struct node_service *p);
/* denying_step needs a current state. */
void denying_step(struct node_service *p);
/* denying_judge comes after dsdn_door_enter. */
void denying_judge(struct node_service *p, struct request *r);
/* Whether the object with this key is denied. */
bool denying_refuses(const struct node_service *p, const uint8_t object[32]);
/* Writes the member "denied" into an open object. */
void denying_write_status(const struct node_service *p, struct dsdn_text *t);

#endif
