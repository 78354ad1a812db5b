/* invitee.h: the wallet's side of one invitation (services/host/invitation.h).
 *
 * HOME/invitations/ADDRESS has it until its command is complete, with the key that answered first.  That key
 * is on the disk before it gets anything, and no other is accepted afterwards.  A machine that the wallet has
 * already taken in needs no invitation: the log has its key, and TLS proves it. */
#ifndef DSDN_APPS_HOST_INVITEE_H
#define DSDN_APPS_HOST_INVITEE_H

#include "apps/host/organizer.h"

#define INVITATIONS "invitations" /* in the home */

struct invitee {
    struct organizer *organizer;
    struct invitation invitation;
    uint8_t key[32];  /* zero: nobody has answered */
    uint8_t lost[32]; /* the validator that it replaces; zero: none */
    bool is_invited;  /* false: of the invitation, only the address is valid */
    bool is_printed;
    bool has_release_fee; /* from this run */
    bool is_told;         /* it has acknowledged its network */
    char path[PATH_MAX];
    struct dsdn_buffer answer; /* to the latest request */
    struct dsdn_error why;     /* there was none */
    struct dsdn_error told;    /* the reason that the user has seen */
    uint64_t failing_since_ms; /* 0: the latest step succeeded */
};

/* invitee_open loads the invitation for an address, if there is one.  Close it after a failure too. */
int invitee_open(struct invitee *v, struct organizer *g, const char *address, enum invitation_role role,
                 struct dsdn_error *error);
/* USAGE if two have one address. */
int invitees_open(struct invitee *list, struct organizer *g, const char *const *addresses, uint32_t cnt,
                  enum invitation_role role, struct dsdn_error *error);
/* The machine at the address that a key has registered.  False: there is none. */
bool invitee_of(struct invitee *v, struct organizer *g, const uint8_t key[32]);
/* The invitation is void from now on. */
void invitee_finish(struct invitee *v);
void invitee_close(struct invitee *v);

/* Unless the invitation is used, looks who runs at its address.  If that is a validator or node of this
 * wallet, takes its key and ends the invitation. */
enum runs { RUNS_UNKNOWN, RUNS_OURS, RUNS_OTHER };
enum runs invitee_recognize(struct invitee *v);

/* Saves and prints the invitation, or a new one if it has expired. */
int invitee_invite(struct invitee *v, struct dsdn_error *error);
/* Asks the machine once for its key, unless that is known. */
int invitee_try_greeting(struct invitee *v, struct dsdn_error *error);
/* Waits until the machine has named its key. */
int invitee_greet(struct invitee *v, struct dsdn_error *error);

/* One attempt.  False: see `why`. */
bool invitee_call(struct invitee *v, struct dsdn_view request);
bool invitee_try(struct invitee *v, enum invitation_step step, struct dsdn_view body);
/* Repeats it until there is an answer, or the invitation expires. */
int invitee_ask(struct invitee *v, enum invitation_step step, struct dsdn_view body,
                struct dsdn_error *error);
/* Repeats the last request until the host's daemon runs. */
int invitee_start(struct invitee *v, enum invitation_step step, struct dsdn_view body,
                  struct dsdn_error *error);
/* Whether a daemon answers at the address, with `key` unless that is zero. */
bool invitee_runs(struct invitee *v);
/* The same at the address that a key has registered. */
bool validator_runs(struct organizer *g, const uint8_t key[32]);

/* After a failed attempt: for how long they have failed. */
uint64_t invitee_failing_ms(struct invitee *v);
/* After a failed attempt: shows the reason if it lasts, and fails once the invitation has expired. */
int invitee_keep_waiting(struct invitee *v, struct dsdn_error *error);

#endif
