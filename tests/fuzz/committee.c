/* Messages between three members of a committee, of whom the last one lies.  The first byte chooses a key ceremony, or a signature with
 * an honest or the lying leader.  Then each message of the liar takes a byte with the flags below, and a patch.
 *
 * Properties: no message stops a member; a signature verifies; only the liar is accused; honest members end with the same group key. */
#include "tests/fuzz/patch.h"

#include "sinks/committee/lead.h"
#include "sinks/committee/seat.h"
#include "sinks/committee/stand.h"
#include "tests/support/committee_util.h"

#include <sys/random.h>

enum { MEMBERS = 3, LIAR = 2, TURNS = 6, AT_KIND = 5 };
enum { CEREMONY = 1, LIAR_LEADS = 2, LOOK = 4, NEEDS_TWO = 8 }; /* the first byte */
enum { UNSIGNED = 1, /* keep the old signature */ LOST = 2, WORD = 4 /* see patch_word */ };

static struct group groups[2]; /* with a threshold of three and of two */
static const uint8_t genesis[32] = {0x9e};
static uint64_t random_cnt;
static struct dsdn_error error;

/* The same input takes the same path. */
__typeof__(getrandom) __wrap_getrandom;
ssize_t __wrap_getrandom(void *bytes, size_t len, unsigned flags)
{
    uint8_t block[32];
    (void)flags;
    for (size_t at = 0; at < len; at += sizeof block, random_cnt++) {
        dsdn_sha256(&random_cnt, sizeof random_cnt, block);
        memcpy((uint8_t *)bytes + at, block, len - at < sizeof block ? len - at : sizeof block);
    }
    return (ssize_t)len;
}

static void sign_again(struct dsdn_buffer *bytes, const struct dsdn_sign_key *key)
{
    struct dsdn_member_message message;
    if (!dsdn_member_read(bytes->bytes, bytes->len, &message, NULL)) dsdn_member_write(&message, key, bytes->bytes);
}

/* A board holds the messages of all members, each behind its length.  This patches the liar's newest one, and moves it to the end. */
static void patch_word(struct input *in, struct dsdn_buffer *board, const struct dsdn_sign_key *key)
{
    struct dsdn_buffer word = {0};
    struct dsdn_member_message message;
    size_t newest = 0;
    uint8_t len[4];
    for (size_t at = DSDN_MEMBER_HEAD_LEN; at < board->len; at += 4 + dsdn_load32(board->bytes + at)) {
        CHECK_OK(dsdn_member_read(board->bytes + at + 4, dsdn_load32(board->bytes + at), &message, &error), &error);
        if (message.from == LIAR + 1) newest = at;
    }
    if (!newest) return;
    buffer_add(&word, board->bytes + newest + 4, dsdn_load32(board->bytes + newest));
    board->len -= 4 + word.len;
    memmove(board->bytes + newest, board->bytes + newest + 4 + word.len, board->len - newest);
    take_patch(in, &word);
    sign_again(&word, key);
    dsdn_store32(len, (uint32_t)word.len);
    buffer_add(board, len, sizeof len);
    buffer_add(board, word.bytes, word.len);
    dsdn_buffer_free(&word);
}

/* What arrives of a message; it is empty if it was lost.  Free it with view_free. */
static struct dsdn_view transmit(struct input *in, const struct group *group, uint32_t from, struct dsdn_buffer *message)
{
    if (from != LIAR || !in->left || !message->len) return view_copy(message);
    uint8_t flags = take8(in);
    if (flags & WORD && message->bytes[AT_KIND] == DSDN_MEMBER_BOARD)
        patch_word(in, message, &group->keys[LIAR]);
    else
        take_patch(in, message);
    if (!(flags & UNSIGNED)) sign_again(message, &group->keys[LIAR]);
    if (flags & LOST) message->len = 0;
    return view_copy(message);
}

/* ---- a key ceremony ---- */

static void exchange_boards(struct input *in, const struct group *group, struct dsdn_ceremony **ceremonies, uint32_t from, uint32_t to)
{
    struct dsdn_buffer message = {0};
    CHECK_OK(dsdn_ceremony_ask(ceremonies[from], to, &message, &error), &error);
    struct dsdn_view request = transmit(in, group, from, &message);
    CHECK_OK(dsdn_ceremony_hear(ceremonies[to], request, &message, &error), &error);
    struct dsdn_view response = transmit(in, group, to, &message);
    dsdn_ceremony_take(ceremonies[from], response);
    view_free(request);
    view_free(response);
    dsdn_buffer_free(&message);
}

static void fuzz_ceremony(struct input *in, uint16_t threshold)
{
    static struct group group;
    static struct dsdn_members results[LIAR];
    struct dsdn_ceremony *ceremonies[MEMBERS];
    int states[MEMBERS] = {DSDN_E_AGAIN, DSDN_E_AGAIN, DSDN_E_AGAIN};
    uint8_t transcript[32];
    group_open(&group, MEMBERS, threshold, ceremonies);
    for (int turn = 0; turn < TURNS && (states[0] == DSDN_E_AGAIN || states[1] == DSDN_E_AGAIN); turn++)
        for (uint32_t i = 0; i < MEMBERS; i++) {
            exchange_boards(in, &group, ceremonies, i, (i + 1) % MEMBERS);
            if (states[i] == DSDN_E_AGAIN) states[i] = dsdn_ceremony_step(ceremonies[i], &error);
            if (i != LIAR && states[i] && states[i] != DSDN_E_AGAIN)
                CHECK(strncmp(error.message, "member 1 ", 9) != 0 && strncmp(error.message, "member 2 ", 9) != 0);
            error.message[0] = 0;
        }
    if (!states[0] && !states[1]) {
        for (uint32_t i = 0; i < LIAR; i++) dsdn_ceremony_result(ceremonies[i], &results[i], transcript);
        CHECK(dsdn_equal32(results[0].group_key, results[1].group_key));
    }
    for (uint32_t i = 0; i < MEMBERS; i++) dsdn_ceremony_free(ceremonies[i]);
}

/* ---- a signature ---- */

static int agree(void *self, const struct dsdn_member_message *ask, uint64_t time_ms, enum dsdn_seat_word *word, struct dsdn_error *why)
{
    (void)self, (void)ask, (void)time_ms, (void)why;
    *word = DSDN_SEAT_YES;
    return DSDN_OK;
}

static int look(void *self, const struct dsdn_member_message *ask, uint64_t time_ms, struct dsdn_buffer *body, enum dsdn_seat_word *word,
                struct dsdn_error *why)
{
    int rc = agree(self, ask, time_ms, word, why);
    return rc ? rc : dsdn_stand_write(&(struct dsdn_stand){.height = 1}, body, why);
}

static void on_lie(void *self, uint16_t id, struct dsdn_view sign, struct dsdn_view partial)
{
    const struct group *group = self;
    uint16_t proven;
    if (dsdn_partial_lies(&group->members, sign, partial, &proven)) CHECK(proven == id);
    CHECK(id == group->members.list[LIAR].id);
}

static void deliver(struct input *in, struct group *group, struct dsdn_lead *lead, uint32_t leader, struct dsdn_seat *seat,
                    const struct dsdn_lead_out *out, uint64_t now_ms)
{
    struct dsdn_buffer message = {0};
    buffer_add(&message, out->head.bytes, out->head.len);
    buffer_add(&message, out->body.bytes, out->body.len);
    struct dsdn_view request = transmit(in, group, leader, &message);
    CHECK_OK(dsdn_seat_hear(seat, &group->members, request, now_ms, &message, &error), &error);
    struct dsdn_view response = transmit(in, group, out->member, &message);
    if (response.len)
        dsdn_lead_hear(lead, out->tag, response, now_ms);
    else
        dsdn_lead_lost(lead, out->tag, now_ms);
    view_free(request);
    view_free(response);
    dsdn_buffer_free(&message);
}

static void fuzz_signature(struct input *in, struct group *group, uint32_t leader, bool looks)
{
    static const struct dsdn_seat_subject subject = {.look = look, .judge = agree, .promise = agree};
    static const uint8_t batch[DSDN_BATCH_FIXED_LEN] = {'D', 'S', 'D', 'B', 1};
    struct dsdn_lead_work work = {
        .subject = DSDN_SUBJECT_BATCH, .sequence = 1, .body = {batch, sizeof batch}, .look = looks, .height = 1, .until_ms = 1000 * TURNS};
    struct dsdn_seat *seats[MEMBERS];
    struct dsdn_lead_out out;
    struct dsdn_lead_end end;
    uint32_t id;
    dsdn_batch_message(batch, work.digest);
    for (uint32_t i = 0; i < MEMBERS; i++)
        CHECK((seats[i] = dsdn_seat_new(&(struct dsdn_seat_options){genesis, &group->keys[i], &group->shares[i], &subject, 1, NULL, NULL})));
    struct dsdn_lead *lead =
        dsdn_lead_new(&(struct dsdn_lead_options){.genesis = genesis, .key = &group->keys[leader], .lied = on_lie, .self = group});
    CHECK(lead);
    CHECK_OK(dsdn_lead_begin(lead, &group->members, &work, 0, &id, &error), &error);
    for (uint64_t now_ms = 0; !dsdn_lead_ended(lead, now_ms, &end); now_ms += 1000) {
        CHECK(now_ms <= 2 * work.until_ms);
        while (dsdn_lead_next(lead, now_ms, &out)) deliver(in, group, lead, leader, seats[out.member], &out, now_ms);
    }
    CHECK(end.good ? dsdn_verify(NULL, group->members.group_key, end.work.digest, end.signature) : end.why.code != 0);
    if (leader != LIAR && group->members.threshold < MEMBERS) CHECK(end.good);
    dsdn_lead_free(lead);
    for (uint32_t i = 0; i < MEMBERS; i++) dsdn_seat_free(seats[i]);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct input in = {data, size};
    if (!groups[0].members.cnt) {
        CHECK_OK(dsdn_sign_self_test(&error), &error);
        group_make(&groups[0], MEMBERS, 3);
        group_make(&groups[1], MEMBERS, 2);
    }
    random_cnt = 1000;
    uint8_t choice = take8(&in);
    struct group *group = &groups[choice & NEEDS_TWO ? 1 : 0];
    if (choice & CEREMONY)
        fuzz_ceremony(&in, group->members.threshold);
    else
        fuzz_signature(&in, group, choice & LIAR_LEADS ? LIAR : 0, choice & LOOK);
    return 0;
}
