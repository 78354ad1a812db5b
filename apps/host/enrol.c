/* enrol.c: a new host answers the wallet that invited it, until it has a network.  The key ceremony and the
 * daemon need the same port, so the host listens only between them. */
#include "apps/host/organizer.h"

#include "log/store/system/remove_tree.h"
#include "log/private_dir.h"
#include "net/link/identity.h"
#include "products/network/coordinator/ceremony.h"

#include <stdlib.h>
#include <unistd.h>

enum {
    TURN_MS = 100,
    LINGER_MS = 500 /* for the last answer to leave */,
    CEREMONY_MS = 60000,
    COMMITTEE_MAX = 1 << 16
};

struct enrolment {
    const struct host_options *host;
    const struct host_files *files;
    const struct invitation *invitation;
    struct dsdn_sign_key key;
    struct roster roster; /* of a ceremony that is due; empty: none is */
    struct dsdn_buffer body, answer;
};

static bool has_network(const struct host_files *files)
{
    return exists(files->genesis) || exists(files->admission);
}

/* ---- the requests ---- */

static int read_head(const struct host_options *h, struct genesis_primary *primary, struct dsdn_error *error)
{
    static const uint8_t any[DSDN_NAMESPACE_LEN] = {
        [DSDN_NAMESPACE_LEN - 10] = 'd', 's', 'd', 'n', '-', 'p', 'r', 'o', 'b', 'e'};
    const struct genesis_options node = {.da = h->da, .token_file = h->token_file, .ns = any};
    int rc = genesis_open_primary(&node, primary, error);
    if (!rc) dsdn_da_close(primary->da);
    return rc;
}

static int write_progress(struct enrolment *e, struct dsdn_error *error)
{
    struct genesis_primary p;
    uint8_t head[56 + GENESIS_CHAIN_ID_CAP], *committee = NULL;
    size_t len = 0;
    int rc = read_head(e->host, &p, error);
    if (rc) return rc;
    uint8_t *at = word_put_number(word_put_number(head, p.newest.height, 8), p.newest.time_ms, 8);
    at = word_put_text(word_put(at, p.newest.hash, 32), p.chain_id, sizeof p.chain_id);
    at = word_put_number(at, p.block_ms, 8);
    rc = dsdn_buffer_add(&e->body, head, (size_t)(at - head), error);
    if (!rc && exists(e->files->committee))
        rc = dsdn_io_read_file(&dsdn_io_system, e->files->committee, COMMITTEE_MAX, &committee, &len, error);
    if (!rc && len) rc = dsdn_buffer_add(&e->body, committee, len, error);
    free(committee);
    return rc;
}

/* No genesis names the result of an earlier ceremony yet. */
static void forget_ceremony(const struct host_files *files)
{
    (void)unlink(files->committee);
    (void)unlink(files->share);
}

static int take_members(struct enrolment *e, struct dsdn_view body, struct dsdn_error *error)
{
    for (struct word_reader r = {body.bytes, body.bytes + body.len, false}; r.at < r.end;) {
        char member[MEMBER_TEXT_CAP] = "";
        word_take_text(&r, member, sizeof member);
        if (r.failed || !roster_add(&e->roster, member))
            return dsdn_fail(error, DSDN_E_MALFORMED, "the wallet sent a malformed list of members");
    }
    forget_ceremony(e->files);
    return DSDN_OK;
}

static int take_genesis(const struct enrolment *e, struct dsdn_view text, struct dsdn_error *error)
{
    static struct roster ours;
    struct dsdn_genesis genesis;
    int rc = roster_read(e->files->committee, &ours, error);
    if (!rc) rc = dsdn_genesis_parse(&genesis, text.bytes, text.len, error);
    if (rc) return rc;
    bool is_ours =
        genesis.event.group_public && dsdn_equal32(genesis.event.group_public, ours.members.group_key);
    dsdn_genesis_free(&genesis);
    if (!is_ours)
        return dsdn_fail(error, DSDN_E_WRONG_GENESIS,
                         "the wallet's genesis names another committee than this host's");
    return dsdn_io_write_file(&dsdn_io_system, e->files->genesis, text.bytes, text.len, error);
}

static int take_step(struct enrolment *e, unsigned step, struct dsdn_view body, struct dsdn_error *error)
{
    e->body.len = 0;
    switch (step) {
    case INVITATION_HELLO: return dsdn_buffer_add(&e->body, e->key.public_key, 32, error);
    case INVITATION_PROGRESS: return write_progress(e, error);
    case INVITATION_CEREMONY: return take_members(e, body, error);
    case INVITATION_GENESIS: return take_genesis(e, body, error);
    case INVITATION_JOIN:
        forget_ceremony(e->files);
        return dsdn_io_write_file(&dsdn_io_system, e->files->admission, body.bytes, body.len, error);
    default: return dsdn_fail(error, DSDN_E_USAGE, "the wallet's request needs a newer release");
    }
}

/* ---- listening ---- */

static bool is_called_away(const struct enrolment *e)
{
    return e->roster.members.cnt || has_network(e->files);
}

/* Others get one byte, so that they need not wait. */
static int answer(struct enrolment *e, struct dsdn_carry *carrier, struct dsdn_carry_in *in,
                  struct dsdn_error *error)
{
    struct dsdn_view body, reply = {(const uint8_t *)"", 1};
    unsigned step = is_called_away(e) ? 0 : invitation_read_request(e->invitation, in->bytes, &body);
    int rc = step ? take_step(e, step, body, error) : DSDN_OK;
    if (!rc && step)
        rc = invitation_write_answer(e->invitation, step, (struct dsdn_view){e->body.bytes, e->body.len},
                                     &e->answer, error);
    if (!rc && step) reply = (struct dsdn_view){e->answer.bytes, e->answer.len};
    dsdn_carry_release(carrier, in);
    dsdn_carry_answer(carrier, in->slot, reply);
    return rc;
}

static int serve_wallet(struct enrolment *e, struct dsdn_error *error)
{
    struct dsdn_carry_options options = {0};
    struct dsdn_carry *carrier = NULL;
    struct dsdn_carry_in in;
    int rc = identity_new(&e->key, IDENTITY_NO_EXPIRY, &options.identity, error);
    if (!rc) rc = dsdn_carry_new(&options, &carrier, error);
    if (!rc) rc = dsdn_carry_listen(carrier, e->host->peering.listen, NULL, error);
    for (uint64_t end_ms = UINT64_MAX; !rc && clock_ticks() < end_ms;) {
        dsdn_carry_wait(carrier, TURN_MS);
        rc = invitation_check_time(e->invitation, clock_time(), error);
        while (!rc && dsdn_carry_next(carrier, &in)) rc = answer(e, carrier, &in, error);
        if (end_ms == UINT64_MAX && is_called_away(e)) end_ms = clock_ticks() + LINGER_MS;
    }
    dsdn_carry_free(carrier);
    identity_free(options.identity);
    return rc;
}

/* After a failure the wallet calls all members to another one. */
static int hold_ceremony(struct enrolment *e, struct dsdn_error *error)
{
    const struct ceremony_options o = {.key = e->files->key,
                                       .share = e->files->share,
                                       .output = e->files->committee,
                                       .seat = e->host->peering.listen,
                                       .quiet = true,
                                       .timeout_ms = CEREMONY_MS};
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint32_t share_index;
    int rc = ceremony_run(&o, &e->roster, &share_index, &why);
    memset(&e->roster, 0, sizeof e->roster);
    if (rc == DSDN_E_INTERRUPTED) return client_fail(error, &why);
    if (rc) say("the key ceremony failed, and will be repeated: %s", why.message);
    return DSDN_OK;
}

static int await_network(struct enrolment *e, struct dsdn_error *error)
{
    struct genesis_primary primary;
    int rc = invitation_check_time(e->invitation, clock_time(), error);
    if (!rc) rc = read_head(e->host, &primary, error); /* a wrong --da is found before the wallet pays */
    if (!rc) rc = load_or_make_key(e->files->key, &e->key, error);
    if (!rc)
        say("back up %s; waiting for the wallet to connect to %s", e->files->key, e->invitation->address);
    while (!rc && !has_network(e->files)) {
        rc = serve_wallet(e, error);
        if (!rc && e->roster.members.cnt) rc = hold_ceremony(e, error);
    }
    dsdn_sign_wipe(&e->key);
    dsdn_buffer_free(&e->body);
    dsdn_buffer_free(&e->answer);
    return rc;
}

/* ---- staking ---- */

/* The peers may deliver the wallet's transfer a little later. */
static int deposit(struct dsdn *a, uint64_t units, struct dsdn_error *error)
{
    const uint8_t *key = a->key.public_key;
    const struct dsdn_ev_stake_deposited e = {
        .staker = key, .beneficiary = key, .role = DSDN_NODE_ROLE_VALIDATOR, .amount.units = units};
    int rc = DSDN_OK;
    while (!rc && !own_stake(follower_state(&a->follower), key)) {
        if (dsdn_chain_spendable(follower_state(&a->follower), key, agent_now(a)) >= units) {
            rc = agent_do(a, dsdn_EVENT_stake_deposited, &e, error);
            return own_stake(follower_state(&a->follower), key) ? DSDN_OK : rc;
        }
        rc = agent_turn(a, TURN_MS, error);
    }
    return rc;
}

/* As a client, before the daemon signs anything with this key. */
static int stake(const struct host_files *files, uint64_t units, const char *ticket, struct dsdn_error *error)
{
    const struct dsdn_options o = {.struct_size = sizeof o,
                                   .home = files->client,
                                   .key_file = files->key,
                                   .join = ticket,
                                   .notice = say_notice};
    struct dsdn *a = NULL;
    say("staking %llu tokens", (unsigned long long)(units / TOKEN));
    int rc = dsdn_private_dir_make(files->client, error);
    if (!rc) rc = dsdn_open(&o, &a, error);
    if (!rc) rc = agent_begin(a, AGENT_WRITES, error);
    if (!rc) rc = agent_end(a, deposit(a, units, error));
    dsdn_close(a);
    return rc ? rc : dsdn_remove_tree(files->client, error);
}

int enrol(const struct options *o, const struct host_files *files, const struct invitation *invitation,
          char ticket[WORD_TEXT_CAP], struct dsdn_error *error)
{
    struct enrolment e = {.host = &o->validator.host, .files = files, .invitation = invitation};
    uint8_t *admission = NULL;
    size_t len = 0;
    int rc = has_network(files) ? DSDN_OK : await_network(&e, error);
    if (rc || !exists(files->admission)) return rc;
    rc = dsdn_io_read_file(&dsdn_io_system, files->admission, 8 + WORD_TEXT_CAP, &admission, &len, error);
    if (!rc && len <= 8)
        rc = dsdn_fail(error, DSDN_E_MALFORMED, "%.200s is damaged; remove it", files->admission);
    if (!rc) (void)snprintf(ticket, WORD_TEXT_CAP, "%.*s", (int)len - 8, (const char *)admission + 8);
    if (!rc) rc = stake(files, dsdn_load64(admission), ticket, error);
    free(admission);
    return rc;
}
