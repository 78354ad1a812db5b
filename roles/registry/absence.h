/* absence.h: the record of how often a node has left and come back, which makes others prove and copy its replicas
 * (docs/rules/registry.md).  An absence is a time out of service with replicas that lasts for leave_ms. */
#ifndef DSDN_ROLES_REGISTRY_ABSENCE_H
#define DSDN_ROLES_REGISTRY_ABSENCE_H

#include "roles/reducers.h"

/* dsdn_absence_note records that a node has been out of service for leave_ms. */
void dsdn_absence_note(struct dsdn_context *c, uint32_t node);

/* dsdn_absences is the number of absences that counted when the latest was recorded, including that one. */
uint32_t dsdn_absences(const struct dsdn_state *s, const struct dsdn_row_node *node);

/* dsdn_retirement_final_until is the batch time before which the node cannot cancel a retirement. */
uint64_t dsdn_retirement_final_until(const struct dsdn_state *s, const struct dsdn_row_node *node);

#endif
