/* invitee.h: the wallet's side of one invitation (services/host/invitation.h).
 *
 * HOME/invitations/ADDRESS has it until its command is complete, with the key that answered first.  That key
 * is on the disk before it gets anything, and no other is accepted afterwards. */
#ifndef DSDN_APPS_HOST_INVITEE_H
#define DSDN_APPS_HOST_INVITEE_H

#include "apps/host/organizer.h"

struct invitee {
    struct organizer *organizer;
    struct invitation invitation;
    uint8_t key[32];  /* zero: nobody has answered */
    uint8_t lost[32]; /* the validator that it replaces; zero: none */
    bool is_told;     /* it has acknowledged its network */
    char path[PATH_MAX];
    struct dsdn_buffer answer; /* to the latest request */
    struct dsdn_error why;     /* there was none */
};

/* invitee_open loads the invitation for an address, if there is one.  Close it after a failure too. */
int invitee_open(struct invitee *v, struct organizer *g, const char *address, enum invitation_role role,
                 struct dsdn_error *error);
/* USAGE if two have one address. */
int invitees_open(struct invitee *list, struct organizer *g, const char *const *addresses, uint32_t cnt,
                  enum invitation_role role, struct dsdn_error *error);
/* is_done: the invitation is void from now on. */
void invitee_close(struct invitee *v, bool is_done);

/* Saves and prints the invitation, or a new one if it has expired. */
int invitee_invite(struct invitee *v, struct dsdn_error *error);
/* Waits until the machine has named its key. */
int invitee_greet(struct invitee *v, struct dsdn_error *error);

/* One attempt.  False: see `why`. */
bool invitee_try(struct invitee *v, enum invitation_step step, struct dsdn_view body);
/* Repeats it until there is an answer, or the invitation expires. */
int invitee_ask(struct invitee *v, enum invitation_step step, struct dsdn_view body,
                struct dsdn_error *error);
/* Repeats the last request until the host's daemon runs. */
int invitee_start(struct invitee *v, enum invitation_step step, struct dsdn_view body,
                  struct dsdn_error *error);
/* Whether a daemon answers at the address, with `key` unless that is zero. */
bool invitee_runs(struct invitee *v);

#endif
