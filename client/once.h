/* once.h: transactions with a reference that the network's log remembers (statemachine/references.h).
 *
 * The reference's row is read like any other: from the replayed log, or with a proof.  If it is out of date,
 * the log turns the transaction away, so no read decides whether something is paid twice.  For the same
 * reason such a transaction may be signed again at any time. */
#ifndef DSDN_CLIENT_ONCE_H
#define DSDN_CLIENT_ONCE_H

#include "client/agent.h"
#include "statemachine/references.h"

enum { ONCE_SIGNATURES_MAX = 16 }; /* each but the last has lost its nonce to another process */

/* The text that counts of a reference as a user gave it: trimmed, and in Normalization Form C, because "é" is
 * one code point or two, depending on where it was typed.  The caller frees *text. */
int client_reference_text(const char *given, char **text, struct dsdn_error *error);

/* The hash that the log remembers of that text. */
int client_reference_hash(const struct dsdn_sign_key *key, const uint8_t genesis[32], const char *given,
                          uint8_t hash[32], struct dsdn_error *error);

/* agent_send for a draft that gets this reference.  *first is the batch of an earlier transaction whose
 * outcome is reported instead, or UINT64_MAX.  USAGE if that had other events.  `keeps_nonce`: the user has
 * chosen it. */
int client_send_once(struct dsdn *a, struct dsdn_draft draft, const char *reference, bool keeps_nonce,
                     uint64_t *first, struct dsdn_error *error);

/* OK if the transaction that used the reference was applied, and otherwise AUTHORITY with its rejection. */
int client_first_outcome(const struct dsdn_reference_use *use, struct dsdn_error *error);

#endif
