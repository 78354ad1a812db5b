/* External keys that an SSH agent holds (docs/reference/hsm.md).  The agent signs plain Ed25519 over a Unix socket. */
#ifndef DSDN_LOG_SSH_AGENT_H
#define DSDN_LOG_SSH_AGENT_H

#include "log/external_key.h"

enum {
    DSDN_AGENT_PATH_MAX = 107, /* of a Unix socket */
    DSDN_AGENT_WAIT_MS = 20000 /* for one signature; below the watchdog period of the systemd units */
};

/* Makes a key without contacting the agent.  USAGE if the path is relative or too long.
 *
 * Signing fails with IO, or with SIGNATURE if the agent returns a wrong signature.  An agent that is absent or lacks the key is waited
 * for only if it has signed for this process before: then it is probably restarting. */
int dsdn_agent_key(const char *socket_path, const uint8_t public_key[32], const uint8_t local_secret[32], struct dsdn_sign_key *key,
                   struct dsdn_error *error);

/* Finds a key in the agent, checks that it signs as DSDN needs, and gives it a new local secret.  public_key NULL: the agent's only
 * Ed25519 key. */
int dsdn_agent_link(const char *socket_path, const uint8_t *public_key, struct dsdn_sign_key *key, struct dsdn_error *error);

/* The handler is called, on the thread that signs, when a signature has taken two seconds, and when it then arrives.  Set it before any
 * thread signs. */
void dsdn_agent_on_wait(void (*handler)(const char *socket_path, bool waiting));

/* Returns NULL if no agent holds the key. */
const char *dsdn_agent_socket_of(const struct dsdn_sign_key *key);

/* ---- replies, without their length prefix ---- */

/* Calls `each` for every Ed25519 key of an SSH_AGENT_IDENTITIES_ANSWER.  Returns false for any other reply. */
bool dsdn_agent_read_keys(struct dsdn_view reply, void (*each)(void *self, const uint8_t public_key[32]), void *self);

/* Returns the 64 bytes of an SSH_AGENT_SIGN_RESPONSE for Ed25519, or NULL for any other reply. */
const uint8_t *dsdn_agent_read_signature(struct dsdn_view reply);

#endif
