#include "apps/host/invitee.h"

#include "adapters/p2p/vitals_exchange.h"
#include "log/private_dir.h"

#include <sodium.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    CALL_MS = 10000,
    TURN_MS = 50,
    QUIET_MS = 20000, /* before the reason for a wait is shown */
    AT_LOST = 65,     /* the file has three lines: the key, the lost key and the invitation */
    AT_WORD = 130
};

/* ---- the file ---- */

static int load(struct invitee *v, enum invitation_role role, struct dsdn_error *error)
{
    char text[AT_WORD + WORD_TEXT_CAP] = "";
    uint8_t *bytes;
    size_t len;
    int rc = dsdn_io_read_file(&dsdn_io_system, v->path, sizeof text - 1, &bytes, &len, error);
    if (rc) return rc;
    memcpy(text, bytes, len);
    free(bytes);
    if (dsdn_hex_decode(text, 32, v->key) && dsdn_hex_decode(text + AT_LOST, 32, v->lost) &&
        !invitation_parse(text + AT_WORD, role, &v->invitation, NULL))
        return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE,
                     "%.200s is damaged, or belongs to another command; finish that, or remove the file",
                     v->path);
}

/* Its directory is private. */
static int save(const struct invitee *v, struct dsdn_error *error)
{
    char text[AT_WORD + WORD_TEXT_CAP];
    dsdn_hex_encode(v->key, 32, text);
    dsdn_hex_encode(v->lost, 32, text + AT_LOST);
    text[AT_LOST - 1] = text[AT_WORD - 1] = '\n';
    invitation_format(&v->invitation, text + AT_WORD);
    return dsdn_io_write_file(&dsdn_io_system, v->path, text, strlen(text), error);
}

int invitee_open(struct invitee *v, struct organizer *g, const char *address, enum invitation_role role,
                 struct dsdn_error *error)
{
    char dir[PATH_MAX];
    *v = (struct invitee){.organizer = g, .invitation.role = (uint8_t)role, .is_invited = true};
    int rc = read_address(address, v->invitation.address, error);
    if (!rc) rc = client_path(g->home, INVITATIONS, dir, error);
    if (!rc) rc = dsdn_private_dir_make(dir, error);
    if (!rc) rc = client_path(dir, v->invitation.address, v->path, error);
    return rc || !exists(v->path) ? rc : load(v, role, error);
}

int invitees_open(struct invitee *list, struct organizer *g, const char *const *addresses, uint32_t cnt,
                  enum invitation_role role, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < cnt; i++) {
        rc = invitee_open(&list[i], g, addresses[i], role, error);
        for (uint32_t k = 0; !rc && k < i; k++)
            if (strcasecmp(list[k].invitation.address, list[i].invitation.address) == 0)
                rc = dsdn_fail(error, DSDN_E_USAGE, "%s is named twice", list[i].invitation.address);
    }
    return rc;
}

bool invitee_of(struct invitee *v, struct organizer *g, const uint8_t key[32])
{
    *v = (struct invitee){.organizer = g};
    memcpy(v->key, key, 32);
    return follower_address(&g->client->follower, key, v->invitation.address, sizeof v->invitation.address);
}

void invitee_finish(struct invitee *v)
{
    if (*v->path && !v->organizer->options->dry_run) (void)unlink(v->path);
    v->is_invited = false;
}

void invitee_close(struct invitee *v)
{
    dsdn_buffer_free(&v->answer);
}

/* The host would refuse the port too, but only once it has the genesis. */
static bool has_wrong_port(const struct invitee *v)
{
    const struct organizer *g = v->organizer;
    const struct profile *profile = NULL;
    if (!g->client) (void)profile_find(g->options->network.profile, &profile, NULL);
    bool is_mainnet = g->client ? g->client->follower.genesis.event.chain_profile == DSDN_PROFILE_MAINNET
                                : profile && profile->chain_profile == DSDN_PROFILE_MAINNET;
    return is_mainnet && v->invitation.role == INVITED_VALIDATOR &&
           strtoul(strrchr(v->invitation.address, ':') + 1, NULL, 10) != P2P_PORT;
}

int invitee_invite(struct invitee *v, struct dsdn_error *error)
{
    struct invitation *i = &v->invitation;
    char word[WORD_TEXT_CAP];
    if (has_wrong_port(v))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "%s: except with the profile testnet, a validator's port must be %d", i->address,
                         P2P_PORT);
    if (clock_time() >= i->expires_ms) {
        memcpy(i->wallet, v->organizer->key.public_key, 32);
        randombytes_buf(i->secret, sizeof i->secret);
        i->expires_ms = clock_time() + v->organizer->options->expires_ms;
    }
    invitation_format(i, word);
    v->is_printed = true;
    int rc = save(v, error);
    return rc ? rc : print_word(i->address, word, error);
}

/* ---- requests ---- */

static int await_answer(struct invitee *v, struct dsdn_carry *carrier)
{
    struct dsdn *client = v->organizer->client;
    struct dsdn_carry_in in;
    for (uint64_t end_ms = clock_ticks() + CALL_MS; !dsdn_carry_next(carrier, &in);) {
        if (clock_ticks() > end_ms) return dsdn_fail(&v->why, DSDN_E_AGAIN, "no response");
        if (client && agent_turn(client, 0, &v->why)) return v->why.code;
        dsdn_carry_wait(carrier, TURN_MS);
    }
    int rc = in.what == DSDN_CARRY_ANSWER ? DSDN_OK : dsdn_fail(&v->why, DSDN_E_AGAIN, "%s", in.why);
    if (!rc && in.bytes.len) rc = dsdn_buffer_add(&v->answer, in.bytes.bytes, in.bytes.len, &v->why);
    dsdn_carry_release(carrier, &in);
    return rc;
}

/* On a new connection, because the name may have moved to another machine. */
bool invitee_call(struct invitee *v, struct dsdn_view request)
{
    struct dsdn_carry_expect expect = {0};
    struct dsdn_carry *carrier = NULL;
    memcpy(expect.key, v->key, 32);
    v->answer.len = 0;
    int rc = dsdn_carry_new(&(struct dsdn_carry_options){.refusals = true, .requests = 1, .pipes = 1},
                            &carrier, &v->why);
    if (!rc)
        rc = dsdn_carry_ask_expecting(carrier, v->invitation.address, &expect, 1, request,
                                      (struct dsdn_view){NULL, 0}, &v->why);
    if (!rc) rc = await_answer(v, carrier);
    dsdn_carry_free(carrier);
    return !rc;
}

bool invitee_runs(struct invitee *v)
{
    return invitee_call(v, VITALS_REQUEST) && v->answer.len && *v->answer.bytes == '{';
}

bool validator_runs(struct organizer *g, const uint8_t key[32])
{
    struct invitee v;
    bool runs = invitee_of(&v, g, key) && invitee_runs(&v);
    invitee_close(&v);
    return runs;
}

bool invitee_try(struct invitee *v, enum invitation_step step, struct dsdn_view body)
{
    struct dsdn_buffer request = {NULL, 0, 0};
    bool answered =
        !invitation_write_request(&v->invitation, &v->organizer->key, step, body, &request, &v->why) &&
        invitee_call(v, (struct dsdn_view){request.bytes, request.len});
    dsdn_buffer_free(&request);
    if (!answered) return false;
    if (!invitation_read_answer(&v->invitation, step, (struct dsdn_view){v->answer.bytes, v->answer.len},
                                &body)) {
        dsdn_fail(&v->why, DSDN_E_SIGNATURE, "the program there does not have this invitation");
        return false;
    }
    memmove(v->answer.bytes, body.bytes, body.len);
    v->answer.len = body.len;
    v->failing_since_ms = 0;
    return true;
}

int invitee_try_greeting(struct invitee *v, struct dsdn_error *error)
{
    const struct dsdn_view nothing = {NULL, 0};
    char key[65];
    if (!dsdn_zero32(v->key)) return DSDN_OK;
    int rc = invitation_check_time(&v->invitation, clock_time(), error);
    if (rc || !invitee_try(v, INVITATION_HELLO, nothing)) return rc;
    if (v->answer.len != 32 || !dsdn_key_valid(v->answer.bytes))
        return dsdn_fail(error, DSDN_E_MALFORMED, "%s did not answer with a public key",
                         v->invitation.address);
    memcpy(v->key, v->answer.bytes, 32);
    if (!invitee_try(v, INVITATION_HELLO, nothing)) { /* now TLS must prove that it has this key */
        memset(v->key, 0, 32);
        return DSDN_OK;
    }
    dsdn_hex_encode(v->key, 32, key);
    rc = save(v, error);
    if (!rc) say("%s has the key %s", v->invitation.address, key);
    return rc;
}

/* ---- machines that need no invitation ---- */

static bool is_ours(const struct invitee *v, const struct dsdn_row_node *n)
{
    const uint8_t *wallet = v->organizer->key.public_key;
    if (v->invitation.role == INVITED_VALIDATOR)
        return hosts_delegated(organizer_state(v->organizer), wallet, n->id) != 0;
    return n->role == DSDN_NODE_ROLE_STORAGE && n->status != DSDN_NODE_CLOSED &&
           dsdn_equal32(n->operator, wallet);
}

static bool try_our_keys(struct invitee *v, bool registered_here)
{
    for (uint32_t row = 0; row < organizer_state(v->organizer)->tables[dsdn_TABLE_node].row_end; row++) {
        const struct dsdn_state *s = organizer_state(v->organizer); /* each call follows the log */
        if (!dsdn_table_live(&s->tables[dsdn_TABLE_node], row) || !is_ours(v, dsdn_node_at(s, row))) continue;
        memcpy(v->key, dsdn_node_at(s, row)->id, 32);
        if (is_registered_at(v->organizer, v->key, v->invitation.address) == registered_here &&
            invitee_runs(v))
            return true;
    }
    memset(v->key, 0, 32);
    return false;
}

/* A machine may have registered under another of its names. */
enum runs invitee_recognize(struct invitee *v)
{
    if (!dsdn_zero32(v->key) || !invitee_runs(v)) return RUNS_UNKNOWN;
    if (!try_our_keys(v, true) && !try_our_keys(v, false)) return RUNS_OTHER;
    invitee_finish(v);
    return RUNS_OURS;
}

/* ---- waiting ---- */

uint64_t invitee_failing_ms(struct invitee *v)
{
    if (!v->failing_since_ms) v->failing_since_ms = clock_ticks();
    return clock_ticks() - v->failing_since_ms;
}

int invitee_keep_waiting(struct invitee *v, struct dsdn_error *error)
{
    if (invitee_failing_ms(v) > QUIET_MS && strcmp(v->told.message, v->why.message) != 0) {
        say("waiting for %s: %s", v->invitation.address, v->why.message);
        bool is_silent = !v->answer.len;
        if (is_silent && v->is_invited && !dsdn_zero32(v->key))
            say("if the machine that used this invitation is gone, join with a backup of its key; without one, remove %s and start again",
                v->path);
        v->told = v->why;
    }
    return v->is_invited ? invitation_check_time(&v->invitation, clock_time(), error) : DSDN_OK;
}

static int pause_after_failure(struct invitee *v, struct dsdn_error *error)
{
    int rc = organizer_pause(v->organizer, error);
    return rc ? rc : invitee_keep_waiting(v, error);
}

int invitee_ask(struct invitee *v, enum invitation_step step, struct dsdn_view body, struct dsdn_error *error)
{
    int rc = invitation_check_time(&v->invitation, clock_time(), error);
    while (!rc && !invitee_try(v, step, body)) rc = pause_after_failure(v, error);
    return rc;
}

int invitee_start(struct invitee *v, enum invitation_step step, struct dsdn_view body,
                  struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (; !rc && !invitee_runs(v); rc = pause_after_failure(v, error))
        v->is_told = v->is_told || invitee_try(v, step, body);
    return rc;
}

int invitee_greet(struct invitee *v, struct dsdn_error *error)
{
    int rc = invitee_try_greeting(v, error);
    while (!rc && dsdn_zero32(v->key)) {
        rc = pause_after_failure(v, error);
        if (!rc) rc = invitee_try_greeting(v, error);
    }
    return rc;
}
