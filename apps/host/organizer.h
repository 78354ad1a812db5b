/* organizer.h: the wallet that invites machines and pays for them.  It holds the home's lock only while it
 * sends a transaction, so that other commands work while it waits. */
#ifndef DSDN_APPS_HOST_ORGANIZER_H
#define DSDN_APPS_HOST_ORGANIZER_H

#include "apps/host/commands.h"
#include "client/agent.h"
#include "client/wallet/hosts.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"

enum { MEMBER_TEXT_CAP = 65 + INVITATION_ADDRESS_CAP /* KEY@HOST:PORT */ };

struct organizer {
    const struct options *options;
    char home[PATH_MAX];
    struct dsdn_sign_key key;
    struct dsdn *client; /* NULL: it is not connected; otherwise a call that reads is open */
};

/* organizer_open loads the key, which `is_new` makes if there is none.  organizer_close returns rc. */
int organizer_open(struct organizer *g, const struct options *o, bool is_new, struct dsdn_error *error);
int organizer_close(struct organizer *g, int rc);
/* ticket NULL: the home's network. */
int organizer_connect(struct organizer *g, const char *ticket, struct dsdn_error *error);

/* Follows the log for a second. */
int organizer_pause(struct organizer *g, struct dsdn_error *error);
/* Calls `step` with the lock and the newest state.  It is called again if its transaction was overtaken. */
typedef int organizer_step(struct organizer *g, void *self, struct dsdn_error *error);
int organizer_write(struct organizer *g, organizer_step *step, void *self, struct dsdn_error *error);

/* A ticket that names the committee's members. */
int organizer_ticket(const struct organizer *g, char text[TICKET_TEXT_CAP], struct dsdn_error *error);
/* Prints one, and gives it to the home too, whose first peers may be gone. */
int organizer_print_ticket(struct organizer *g, struct dsdn_error *error);

static inline const struct dsdn_state *organizer_state(const struct organizer *g)
{
    return follower_state(&g->client->follower);
}

static inline uint64_t own_stake(const struct dsdn_state *s, const uint8_t key[32])
{
    return dsdn_stake_of(s, key, key, DSDN_NODE_ROLE_VALIDATOR);
}

bool is_registered_at(const struct organizer *g, const uint8_t key[32], const char *address);
/* dsdn_options.notice */
void say_notice(void *self, enum dsdn_notice_level level, const char *text);
/* One line of standard output, at once. */
int print_word(const char *label, const char *word, struct dsdn_error *error);

#endif
