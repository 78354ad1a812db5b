/* trust.c: whose signatures count, and the search for a root that has them.
 *
 * DIR/validators holds the genesis hash, the time and sequence of a state, the key and weight of each of its
 * signers, its unbonding_ms (except from release 0.2.0), and the SHA-256 of all that. */
#include "services/host/light/private.h"

#include "adapters/p2p/discovery.h"
#include "adapters/tickets/ticket.h"
#include "log/small_file.h"
#include "services/host/join_fetch.h"
#include "services/host/tickets.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { PATH_CAP = 4200, FILE_MAX = 1 << 20, CLIMB_MS = 10000, TRIES_MAX = 16, WITNESSES_MAX = 64, DOUBT_MS = 250, CONFIRM_MS = 2000 };

/* ---- the file ---- */

static const char *path_of(const char *dir, const char *name, char path[PATH_CAP])
{
    (void)snprintf(path, PATH_CAP, "%s/%s", dir, name);
    return path;
}

static const struct dsdn_small_file validators_file = {
    .what = "the list of trusted validators",
    .remedy = "remove it, and join again with a recent ticket",
    .len = 32 + sizeof(struct position),
    .len_max = FILE_MAX,
    .checksum = DSDN_CHECKSUM_SHA256};

/* NOT_FOUND: it has no validators of this network. */
static int decode(struct dsdn_view content, const uint8_t genesis[32], struct trust *t, struct dsdn_error *error)
{
    struct bytes_in in = rows_in(content);
    bytes_get(&in, t->signers.genesis, 32);
    bytes_get(&in, &t->at, sizeof t->at);
    t->signers.cnt = (uint32_t)((size_t)(in.end - in.at) / sizeof *t->signers.validators);
    if (!t->signers.cnt || !dsdn_equal32(t->signers.genesis, genesis)) return DSDN_E_NOT_FOUND;
    t->signers.validators = calloc(t->signers.cnt, sizeof *t->signers.validators);
    if (!t->signers.validators) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the trusted validators");
    bytes_get(&in, t->signers.validators, t->signers.cnt * sizeof *t->signers.validators);
    if (rows_more(&in)) t->unbonding_ms = bytes_get_number(&in, 8);
    return DSDN_OK;
}

static int load(const char *dir, const uint8_t genesis[32], struct trust *t, struct dsdn_error *error)
{
    char path[PATH_CAP];
    struct dsdn_buffer content;
    struct trust found = {.at = {0, 0}};
    int rc = dsdn_small_file_read(&dsdn_io_system, &validators_file, path_of(dir, "validators", path), &content, error);
    if (!rc) rc = decode((struct dsdn_view){content.bytes, content.len}, genesis, &found, error);
    dsdn_buffer_free(&content);
    if (!rc) *t = found;
    return rc;
}

/* If it cannot be written, the next start begins with older validators. */
static void save(const char *dir, const struct trust *t)
{
    char path[PATH_CAP];
    struct rows_out out = {.failed = false};
    rows_put(&out, t->signers.genesis, 32);
    rows_put(&out, &t->at, sizeof t->at);
    rows_put(&out, t->signers.validators, t->signers.cnt * sizeof *t->signers.validators);
    rows_put_number(&out, t->unbonding_ms, 8);
    if (!out.failed)
        (void)dsdn_small_file_write(&dsdn_io_system, &validators_file, path_of(dir, "validators", path), out.buffer.bytes,
                                    out.buffer.len, NULL);
    rows_free(&out);
}

static int trust_of(const struct dsdn_state *s, struct trust *t, struct dsdn_error *error)
{
    *t = (struct trust){.at = position_of(dsdn_head(s)), .unbonding_ms = (uint64_t)DSDN_SETTING(s, unbonding_ms)};
    return dsdn_signers_of(s, &t->signers, error);
}

int trust_state(struct light *l, const struct dsdn_state *s, struct dsdn_error *error)
{
    struct trust next;
    int rc = trust_of(s, &next, error);
    if (rc) return rc;
    dsdn_signers_free(&l->trust.signers);
    l->trust = next;
    l->doubt.code = DSDN_OK;
    return DSDN_OK;
}

void light_remember(const struct follower *f, const char *dir)
{
    if (!f->options.p2p || (f->light ? light_behind(f->light) : !f->follow) || light_check(f, NULL)) return;
    const struct dsdn_state *s = follower_state(f);
    struct trust now = {.at = position_of(dsdn_head(s))}, saved = {.at = {0, 0}};
    if (!rows_offered(s)) return;
    const int rc = load(dir, f->genesis.hash, &saved, NULL); /* damage stays, for trust_open to report */
    if ((rc ? rc == DSDN_E_NOT_FOUND : is_before(saved.at, now.at)) && !trust_of(s, &now, NULL)) save(dir, &now);
    dsdn_signers_free(&now.signers);
    dsdn_signers_free(&saved.signers);
}

bool light_is_remembered(const char *dir)
{
    char path[PATH_CAP];
    return access(path_of(dir, "validators", path), F_OK) == 0;
}

/* A home with a log writes the file as soon as its network has signed roots. */
bool light_suits(const struct follower_options *o, const char *dir)
{
    char path[PATH_CAP];
    return o->p2p && !o->trusted && !o->start.whole_history &&
           (light_is_remembered(dir) || access(path_of(o->dir, "log", path), F_OK) != 0);
}

static int trust_ticket(struct light *l, const struct ticket_signers *named, struct dsdn_error *error)
{
    dsdn_signers_free(&l->trust.signers);
    l->trust.at = (struct position){named->time_ms, named->batches};
    l->remembered = true;
    return ticket_read_signers(named, l->follower->genesis.hash, &l->trust.signers, error);
}

int trust_open(struct light *l, struct dsdn_error *error)
{
    const struct join_start *start = &l->follower->options.start;
    struct join_need need = {.log_end = 0};
    l->bound.seen = seen_load(l->options.dir, l->follower->genesis.hash);
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = load(l->options.dir, l->follower->genesis.hash, &l->trust, &why);
    if (rc && rc != DSDN_E_NOT_FOUND) return dsdn_fail_at(error, rc, why.file, why.offset, "%s", why.message);
    l->remembered = !rc;
    if (start->signers && (!l->remembered || l->trust.at.time_ms < start->signers->time_ms))
        return trust_ticket(l, start->signers, error);
    if (l->remembered) return DSDN_OK;
    rc = dsdn_signers_of(dsdn_engine_state(l->genesis), &need.signers, error);
    if (!rc && start->validator_cnt)
        rc = join_need_validators(&need, start->validators, start->validator_cnt, error);
    l->trust.signers = need.signers;
    return rc;
}

/* ---- changes of validators ---- */

struct climb {
    struct light *light;
    uint64_t sequence;
};

static int check_checkpoint(void *user, struct dsdn_view answer, struct dsdn_error *error)
{
    struct climb *c = user;
    struct light *l = c->light;
    int rc = rows_checkpoint_check(&l->source, &l->trust.signers, &l->follower->options.start.pinned, answer,
                                   &c->sequence, error);
    if (!rc) l->trust.at.sequence = c->sequence;
    return rc == DSDN_E_UNVERIFIED ? DSDN_OK : rc; /* a later one may be pinned, or have other signers */
}

/* Each declared checkpoint names those who sign the next.  True: the trusted validators are later ones. */
static bool climb(struct light *l, uint64_t id)
{
    const uint64_t before = l->trust.at.sequence;
    struct climb c = {l, before};
    uint8_t question[1 + 8] = {ROWS_CHECKPOINT};
    for (int i = 0, rc = DSDN_OK; i < OFFER_CHECKPOINTS_MAX && !rc; i++) {
        dsdn_store64(question + 1, c.sequence);
        rc =
            servers_ask_one(l, id, (struct dsdn_view){question, sizeof question}, check_checkpoint, &c, NULL);
    }
    return l->trust.at.sequence != before;
}

/* ---- validators that may have withdrawn their stake ---- */

/* A development network unbonds within a minute, which is no longer than between two idle batches. */
static bool has_expired(const struct light *l)
{
    uint64_t period_ms = l->trust.unbonding_ms;
    if (!period_ms) period_ms = (uint64_t)DSDN_SETTING(dsdn_engine_state(l->genesis), unbonding_ms);
    return l->trust.at.time_ms && clock_time() > l->trust.at.time_ms + (period_ms > LIGHT_STALE_MS ? period_ms : LIGHT_STALE_MS);
}

struct witnesses {
    uint64_t ids[WITNESSES_MAX]; /* of those that answer */
    uint32_t cnt, absent_cnt;
};

/* The static peers and seeds that keep a state.  Bootstrap nodes answer through the servers that they introduce. */
static struct witnesses find_witnesses(const struct light *l)
{
    struct witnesses w = {.cnt = 0};
    const struct swarm_peer *peer;
    for (uint32_t i = 0, cnt = discovery_source_links(l->p2p->discovery, w.ids, WITNESSES_MAX); i < cnt; i++) {
        peer = w.ids[i] ? swarm_find_id(l->p2p->swarm, w.ids[i]) : NULL;
        if (peer && server_of(peer)->offer.readiness != ROWS_CATCHING_UP)
            w.ids[w.cnt++] = peer->id;
        else
            w.absent_cnt += !peer || peer->hello.role != ROLE_NONE;
    }
    if (w.cnt || w.absent_cnt) return w;
    for (peer = NULL; w.cnt < WITNESSES_MAX && (peer = swarm_next(l->p2p->swarm, peer));)
        if (server_of(peer)->offer.readiness != ROWS_CATCHING_UP) w.ids[w.cnt++] = peer->id;
    return w;
}

static void doubt(struct light *l, int code, uint32_t cnt, uint32_t all, const char *verb)
{
    dsdn_fail(&l->doubt, code,
              "the known validators may have withdrawn their stake by now, and only %u of %u configured peers %s; "
              "get a new ticket, and run `dsdn init --force --join TICKET`, or restart a gateway with --join TICKET",
              cnt, all, verb);
}

/* A disagreement stands until a root is confirmed. */
bool trust_is_doubted(struct light *l)
{
    if (!has_expired(l) || l->doubt.code == DSDN_E_UNVERIFIED) return l->doubt.code != DSDN_OK;
    const struct witnesses w = find_witnesses(l);
    l->doubt.code = DSDN_OK;
    if (w.cnt <= w.absent_cnt) doubt(l, DSDN_E_INCOMPLETE, w.cnt, w.cnt + w.absent_cnt, "answer");
    return l->doubt.code != DSDN_OK;
}

/* Otherwise the fastest majority would decide. */
static void await_witnesses(const struct light *l)
{
    while (find_witnesses(l).absent_cnt && clock_ticks() - l->opened_ms < CONFIRM_MS) servers_pause(l, DOUBT_MS / 5);
}

static int take_any(void *user, struct dsdn_view answer, struct dsdn_error *error)
{
    (void)user, (void)answer, (void)error;
    return DSDN_OK;
}

/* A server answers a question without keys only about a root that it has computed itself. */
static bool is_confirmed(struct light *l, const struct rows_signed *root)
{
    uint8_t question[1 + 32] = {ROWS_KEYS};
    uint32_t agreed = 0;
    if (!has_expired(l)) return true;
    await_witnesses(l);
    l->doubt.code = DSDN_OK;
    if (trust_is_doubted(l)) return false;
    const struct witnesses w = find_witnesses(l);
    memcpy(question + 1, root->roots.state, 32);
    /* Some may be a moment behind, and in a busy network always those. */
    for (const uint64_t end_ms = clock_ticks() + CONFIRM_MS; agreed < w.cnt && clock_ticks() < end_ms;) {
        agreed = 0;
        for (uint32_t i = 0; i < w.cnt; i++)
            agreed += !servers_ask_one(l, w.ids[i], (struct dsdn_view){question, sizeof question}, take_any, NULL, NULL);
        if (agreed < w.cnt) servers_pause(l, DOUBT_MS);
    }
    if (agreed < w.cnt) doubt(l, DSDN_E_UNVERIFIED, agreed, w.cnt + w.absent_cnt, "agree on the state");
    return agreed == w.cnt;
}

/* ---- roots ---- */

struct root_question {
    struct light *light;
    struct rows_signed *root;
};

static int check_root(void *user, struct dsdn_view answer, struct dsdn_error *error)
{
    const struct root_question *q = user;
    return rows_signed_check(&q->light->source, &q->light->trust.signers, answer, q->root, error);
}

static int ask_root(struct light *l, uint64_t id, struct rows_signed *root)
{
    static const uint8_t question[] = {ROWS_ROOT};
    return servers_ask_one(l, id, (struct dsdn_view){question, sizeof question}, check_root,
                           &(struct root_question){l, root}, &l->refusal);
}

static struct position offered_by(const struct swarm_peer *peer)
{
    return (struct position){server_of(peer)->offer.time_ms, server_of(peer)->offer.sequence};
}

static struct swarm_peer *best_offer(const struct light *l, struct position after)
{
    struct swarm_peer *best = NULL;
    for (struct swarm_peer *peer = NULL; (peer = swarm_next(l->p2p->swarm, peer));) {
        const struct server *s = server_of(peer);
        bool is_new = s->offer.vote_cnt && memcmp(&s->offer, &s->tried, sizeof s->offer) != 0 &&
                      clock_ticks() >= s->rests_ms;
        if (is_new && is_before(best ? offered_by(best) : after, offered_by(peer))) best = peer;
    }
    return best;
}

void trust_forget_offers(const struct light *l)
{
    for (const struct swarm_peer *peer = NULL; (peer = swarm_next(l->p2p->swarm, peer));)
        server_of(peer)->tried.vote_cnt = 0;
}

static bool try_offer(struct light *l, const struct swarm_peer *peer, struct rows_signed *root)
{
    const struct position offered = offered_by(peer);
    const uint64_t id = peer->id;
    struct server *s = server_of(peer);
    const bool may_climb = clock_ticks() >= s->climbs_ms;
    s->tried = s->offer;
    if (may_climb) s->climbs_ms = clock_ticks() + CLIMB_MS;
    int rc = ask_root(l, id, root);
    if (rc == DSDN_E_UNVERIFIED && may_climb && climb(l, id)) rc = ask_root(l, id, root);
    if (rc) return false;
    const struct position at = position_of(&root->head);
    if (clock_time() > at.time_ms + (uint64_t)DSDN_PRIMARY_PERIOD * 1000) {
        dsdn_fail(&l->refusal, DSDN_E_UNVERIFIED,
                  "the peers' signed root is older than seven days by this machine's clock");
        return false;
    }
    if (is_before(at, offered)) servers_rest(l, id);
    if (!is_before(at, offered) && !is_before(at, l->trust.at) && !seen_is_newer(l->bound.seen, &root->head)) return true;
    dsdn_fail(&l->refusal, DSDN_E_UNVERIFIED, "the peers' signed root is stale: a later batch is known");
    return false;
}

bool trust_find_root(struct light *l, struct position after, struct rows_signed *root)
{
    const struct swarm_peer *peer;
    bool found = false;
    for (int i = 0; !found && i < TRIES_MAX && (peer = best_offer(l, after)); i++) found = try_offer(l, peer, root);
    if (!found || is_confirmed(l, root)) return found;
    trust_forget_offers(l);
    l->retry_ms = clock_ticks() + DOUBT_MS;
    return false;
}
