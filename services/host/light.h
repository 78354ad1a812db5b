/* light.h: a follower without a log.  It takes the newest root that the validators have signed, and fetches
 * rows from peers, with proofs, when they are looked up (docs/explanation/light-clients.md).
 *
 * The functions of follower.h work on it, except follower_read.  Its state is partial
 * (statemachine/partial.h), and is that of the genesis while it is behind.  `applied` gets no engine, and
 * sees only the batches that light_expect and light_watch ask for. */
#ifndef DSDN_SERVICES_HOST_LIGHT_H
#define DSDN_SERVICES_HOST_LIGHT_H

#include "services/host/follower.h"

enum { LIGHT_STALE_MS = 600000, LIGHT_TEXT_CAP = 200 };

/* The callbacks get the follower's `self`. */
struct light_options {
    const char *dir; /* of the file `validators` */
    /* Called again and again while a lookup fails: with AGAIN while no peer answers, with other codes if
     * waiting cannot help.  False gives up: the state is then
     * lost, and must not be acted on.  It may change the reason. */
    bool (*keeps_waiting)(void *self, struct dsdn_error *why, uint64_t waited_ms);
    const uint32_t
        *holding; /* while it is not 0, keys keep their row numbers from turn to turn; may be NULL */
};

/* light_suits: these options ask for no verification of the log, and the network is not known to lack signed
 * roots. */
bool light_suits(const struct follower_options *options, const char *dir);
/* light_open takes the place of follower_open.  The light follower belongs to options->p2p, which must not
 * have turned yet. */
int light_open(struct follower *f, const struct follower_options *options, const struct light_options *own,
               struct dsdn_error *error);
/* light_declined says why there is no first root, so that the owner should read the log; "": the network has
 * no signed roots.  NULL: go on. */
const char *light_declined(const struct follower *f);

/* light_remember records the validators and the position of any follower's state, for later light followers.
 */
void light_remember(const struct follower *f, const char *dir);
bool light_is_remembered(const char *dir);

/* ---- these accept any follower, and NULL ---- */

/* light_check fails if the state is lost; light_check_writing also, with AGAIN, if its root is too old. */
int light_check(const struct follower *f, struct dsdn_error *error);
int light_check_writing(const struct follower *f, struct dsdn_error *error);
/* light_is_consistent: all rows are of one root.  If not, they are again after a turn. */
bool light_is_consistent(const struct follower *f);
/* light_io is the operating system's, except that it changes no file once the state is lost. */
const struct dsdn_io *light_io(const struct follower *f);

/* light_keep has an author's nonce fetched before all other rows, so that a transaction that is based on
 * outdated rows loses its nonce. */
void light_keep(const struct follower *f, const uint8_t author[32]);
/* light_expect comes before a transaction is sent, and fails as light_check_writing does. */
int light_expect(const struct follower *f, const struct dsdn_bundle *bundle, uint64_t deadline_ms,
                 struct dsdn_error *error);
/* light_watch asks for the batches with any transaction of an author. */
int light_watch(const struct follower *f, const uint8_t author[32], uint64_t deadline_ms,
                struct dsdn_error *error);
/* light_missed: the log has used this expected nonce, but no peer could prove for what. */
bool light_missed(const struct follower *f, const struct dsdn_bundle *bundle);

/* light_try_table makes a table whole, if that is possible without waiting for peers to return. */
int light_try_table(const struct follower *f, uint32_t table, struct dsdn_error *error);

/* ---- votes that are late; any follower may be asked ---- */

/* light_known is the number of batches that half of the servers have applied.  A reader notes it when a
 * request arrives, and gives no answer while light_lacks that many. */
uint64_t light_known(const struct follower *f);
bool light_lacks(const struct follower *f, uint64_t batch_cnt);
/* light_votes_missing: a batch has been unsigned for so long that the owner should read the log. */
bool light_votes_missing(const struct follower *f);
/* light_step_aside follows the owner's switch to the log.  light_may_return is then due at every turn, and
 * tells whether the validators have been signing in time for long enough. */
void light_step_aside(struct light *l);
bool light_is_aside(const struct follower *f);
bool light_may_return(const struct follower *f);

/* ---- of a light follower that is not behind ---- */

const uint8_t *light_root(const struct light *l);
/* How many of the trusted validators have signed the root after that batch. */
struct light_trust {
    unsigned vote_cnt, signer_cnt;
    unsigned long long batch;
};
struct light_trust light_trust(const struct light *l);
/* light_unsigned_ms: for how long it has been waiting for the votes on a batch. */
uint64_t light_unsigned_ms(const struct light *l);
/* light_warning writes why the rows may be out of date.  NULL: there is no such sign. */
const char *light_warning(const struct light *l, char text[LIGHT_TEXT_CAP]);
/* light_is_served: a peer that serves rows is connected. */
bool light_is_served(const struct light *l);

/* ---- for follower.c and p2p/ ---- */

int light_turn(struct light *l, uint32_t wait_ms, struct dsdn_error *error);
int light_catch_up(struct light *l, uint32_t patience_ms, struct dsdn_error *error);
/* light_is_used: its owner reads the partial state, and not that of a log. */
bool light_is_used(const struct light *l);
bool light_behind(const struct light *l);
const struct dsdn_state *light_state(const struct light *l);
void light_status(const struct light *l, struct dsdn_follow_status *status);
uint64_t light_settled_ms(const struct light *l);
void light_free(struct light *l);

/* ---- follower.c ---- */

/* follower_move moves a follower with a log over one that holds nothing, and leaves `from` closed. */
void follower_move(struct follower *to, struct follower *from);

/* follower_settled_ms is the log's time at the newest settled batch, or an earlier one.  It may read the
 * disk. */
uint64_t follower_settled_ms(const struct follower *f);

#endif
