/* committee_liar.c: for test_committee.sh: a member of a committee that agrees to everything and signs
 * wrongly. usage: committee_liar GENESIS KEY SHARE HOST:PORT */
#include "log/genesis.h"
#include "log/key_file.h"
#include "roles/dsdn.h"
#include "sinks/committee/seat.h"
#include "sinks/committee/share.h"
#include "sinks/committee/stand.h"
#include "net/link/identity.h"
#include "net/rpc/carrier.h"
#include "statemachine/engine.h"

#include <poll.h>
#include <stdio.h>

static int look(void *self, const struct dsdn_member_message *ask, uint64_t time_ms, struct dsdn_buffer *body,
                enum dsdn_seat_word *word, struct dsdn_error *why)
{
    const struct dsdn_stand stand = {.height = UINT64_MAX}; /* ready for anything */
    (void)self, (void)ask, (void)time_ms;
    *word = DSDN_SEAT_YES;
    return dsdn_stand_write(&stand, body, why);
}

static int agree(void *self, const struct dsdn_member_message *ask, uint64_t time_ms,
                 enum dsdn_seat_word *word, struct dsdn_error *why)
{
    (void)self, (void)ask, (void)time_ms, (void)why;
    *word = DSDN_SEAT_YES;
    return DSDN_OK;
}

/* Leaders that compete may ask it to sign different batches for one sequence, which would be a second kind of misbehavior. */
static bool signs_twice(const struct dsdn_signing *about)
{
    static struct dsdn_signing newest;
    static bool any;
    if (any && about->sequence <= newest.sequence) return !dsdn_equal32(about->digest, newest.digest);
    newest = *about;
    any = true;
    return false;
}

static int lie(const struct dsdn_sign_key *key, struct dsdn_buffer *answer, struct dsdn_error *error)
{
    struct dsdn_member_message m;
    if (answer->len <= DSDN_MEMBER_HEAD_LEN || answer->bytes[5] != DSDN_MEMBER_PARTIAL) return DSDN_OK;
    answer->bytes[DSDN_MEMBER_HEAD_LEN] ^= 1;
    int rc = dsdn_member_read(answer->bytes, answer->len, &m, error);
    if (rc) return rc;
    dsdn_member_write(&m, key, answer->bytes);
    if (signs_twice(&m.about)) answer->len = 0;
    return DSDN_OK;
}

static int listen_to(char **argv, struct dsdn_error *error)
{
    static struct dsdn_members members;
    static struct dsdn_genesis genesis;
    static struct dsdn_sign_key key;
    static struct dsdn_frost_secret_share share;
    const struct dsdn_seat_subject subject = {.look = look, .judge = agree, .promise = agree};
    struct dsdn_share_lock lock = {.key = &key};
    struct dsdn_engine *engine;
    struct dsdn_carry *carrier;
    struct dsdn_buffer answer = {NULL, 0, 0};
    int rc = dsdn_genesis_load(&genesis, &dsdn_io_system, argv[1], error);
    if (!rc) rc = dsdn_key_file_load(argv[2], &key, error);
    if (!rc) rc = dsdn_share_file_read(argv[3], &lock, &share, error);
    if (!rc) rc = dsdn_engine_new(&dsdn_catalogue, NULL, &engine, error);
    if (!rc) rc = dsdn_engine_genesis(engine, genesis.bytes, genesis.len, error);
    if (!rc && !dsdn_members_read(dsdn_engine_state(engine), share.group_key, &members))
        rc = dsdn_fail(error, DSDN_E_AUTHORITY, "it is no member");
    struct dsdn_seat_options options = {
        .genesis = genesis.hash, .key = &key, .share = &share, .subjects = &subject, .subject_cnt = 1};
    struct dsdn_seat *seat = dsdn_seat_new(&options);
    struct dsdn_carry_options carry = {.message_max = DSDN_MEMBER_MESSAGE_MAX, .requests = 16};
    if (!rc) rc = identity_new(&key, IDENTITY_NO_EXPIRY, &carry.identity, error);
    if (!rc) rc = dsdn_carry_new(&carry, &carrier, error);
    if (!rc) rc = dsdn_carry_listen(carrier, argv[4], NULL, error);
    if (!rc) printf("{\"listening\":\"%s\"}\n", argv[4]);
    fflush(stdout);
    while (!rc) { /* until it is killed */
        struct dsdn_carry_in in;
        struct pollfd readable = {.fd = dsdn_carry_fd(carrier), .events = POLLIN};
        poll(&readable, 1, 1000);
        while (!rc && dsdn_carry_next(carrier, &in)) {
            if (in.what == DSDN_CARRY_REQUEST) {
                rc = dsdn_seat_hear(seat, &members, in.bytes, 0, &answer, error);
                if (!rc) rc = lie(&key, &answer, error);
                if (answer.len)
                    dsdn_carry_answer(carrier, in.slot, (struct dsdn_view){answer.bytes, answer.len});
                else
                    dsdn_carry_reply(carrier, in.slot, 0);
            }
            dsdn_carry_release(carrier, &in);
        }
    }
    return rc;
}

int main(int argc, char **argv)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    if (argc != 5 || dsdn_sign_self_test(&error) || listen_to(argv, &error))
        fprintf(stderr, "committee_liar: %s\n", argc == 5 ? error.message : "GENESIS KEY SHARE HOST:PORT");
    return 1;
}
