/* evidence.h: the signatures in SlashEvidenceSubmitted, for workers (`evidence` in statemachine/catalogue.h).
 */
#ifndef DSDN_ROLES_CHAIN_EVIDENCE_H
#define DSDN_ROLES_CHAIN_EVIDENCE_H

#include "statemachine/catalogue.h"

uint32_t dsdn_chain_evidence(const uint8_t genesis[32], const struct dsdn_op *op,
                             struct dsdn_listed_signature out[DSDN_EVIDENCE_SIGNATURES]);

#endif
