/* invitation.h: a word with which a wallet takes in the machine at one address (docs/formats/invitations.md).
 *
 * The wallet connects to that address, so it needs no open port itself.  It signs each request, and the
 * machine proves the secret in each answer; the secret is never sent.  The first answer names the machine's
 * key.  The wallet records it, and from then on talks only to that key, through TLS.  No I/O and no clock. */
#ifndef DSDN_SERVICES_HOST_INVITATION_H
#define DSDN_SERVICES_HOST_INVITATION_H

#include "adapters/tickets/word.h"
#include "log/sign.h"
#include "log/source.h"

enum { INVITATION_ADDRESS_CAP = 65 /* as in the registry */ };

enum invitation_role { INVITED_VALIDATOR = 1, INVITED_NODE };

enum invitation_step {
    INVITATION_HELLO = 1,
    INVITATION_PROGRESS,
    INVITATION_CEREMONY,
    INVITATION_GENESIS,
    INVITATION_JOIN,
    INVITATION_CODE
};

struct invitation {
    uint8_t role;
    uint8_t wallet[32], secret[32];
    uint64_t expires_ms;                  /* Unix time */
    char address[INVITATION_ADDRESS_CAP]; /* HOST:PORT */
};

void invitation_format(const struct invitation *i, char out[WORD_TEXT_CAP]);
bool invitation_is_meant(const char *text);
/* USAGE, with what is wrong. */
int invitation_parse(const char *text, enum invitation_role role, struct invitation *i,
                     struct dsdn_error *error);
/* USAGE if it has expired. */
int invitation_check_time(const struct invitation *i, uint64_t time_ms, struct dsdn_error *error);

int invitation_write_request(const struct invitation *i, const struct dsdn_sign_key *wallet,
                             enum invitation_step step, struct dsdn_view body, struct dsdn_buffer *out,
                             struct dsdn_error *error);
/* Returns the step; 0: it is not a request of this invitation's wallet. */
unsigned invitation_read_request(const struct invitation *i, struct dsdn_view request,
                                 struct dsdn_view *body);

int invitation_write_answer(const struct invitation *i, unsigned step, struct dsdn_view body,
                            struct dsdn_buffer *out, struct dsdn_error *error);
/* False: its author does not have this invitation. */
bool invitation_read_answer(const struct invitation *i, unsigned step, struct dsdn_view answer,
                            struct dsdn_view *body);

#endif
