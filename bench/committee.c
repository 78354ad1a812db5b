/* committee.c: how long a committee takes to agree on a batch or a receipt and to sign it, over TCP on this machine, with one
 * member dead.  Before it signs a batch each seat syncs a record to its disk, as that of a coordinator does; before a receipt it
 * need not.  Exit 3 when a p99 is 500 ms or more.  usage: bench-committee [SIGNATURES] [DIRECTORY] */
#include "log/dkg.h"
#include "sinks/committee/lead.h"
#include "sinks/committee/seat.h"
#include "sinks/committee/stand.h"
#include "sinks/publish/journal.h"
#include "net/memory.h"
#include "net/rpc/carrier.h"

#include <pthread.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { MEMBERS_MAX = 7, BATCH = 5000, DELAY_MS = 20, THRESHOLD_MS = 500 };

struct member {
    pthread_t thread;
    char address[64];
    struct dsdn_sign_key key;
    struct dsdn_frost_secret_share share;
    struct dsdn_journal *journal;
    struct dsdn_seat_subject subjects[2]; /* batches, receipts */
    struct dsdn_seat *seat;
    struct dsdn_carry *carrier;
    struct dsdn_buffer answer;
};

static struct member members[MEMBERS_MAX];
static struct dsdn_members list;
static _Atomic uint32_t delay_ms; /* added to each round trip */
static const uint8_t genesis[32] = {1};

static uint64_t now_us(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_nsec / 1000;
}

static void need(int rc, const struct dsdn_error *error)
{
    if (!rc) return;
    fprintf(stderr, "bench-committee: %s\n", error->message);
    exit(1);
}

/* Waits until something comes, a little. */
static void await(const struct member *m)
{
    struct pollfd readable = {.fd = dsdn_carry_fd(m->carrier), .events = POLLIN};
    poll(&readable, 1, 10);
}

static int look(void *self, const struct dsdn_member_message *ask, uint64_t time_ms, struct dsdn_buffer *body,
                enum dsdn_seat_word *word, struct dsdn_error *why)
{
    const struct dsdn_stand stand = {.height = UINT64_MAX};
    (void)self, (void)ask, (void)time_ms;
    *word = DSDN_SEAT_YES;
    return dsdn_stand_write(&stand, body, why);
}

static int judge(void *self, const struct dsdn_member_message *ask, uint64_t time_ms,
                 enum dsdn_seat_word *word, struct dsdn_error *why)
{
    (void)self, (void)ask, (void)time_ms, (void)why;
    *word = DSDN_SEAT_YES;
    return DSDN_OK;
}

static int promise(void *self, const struct dsdn_member_message *ask, uint64_t time_ms,
                   enum dsdn_seat_word *word, struct dsdn_error *why)
{
    static const uint8_t batch[BATCH] = {1};
    struct member *m = self;
    (void)ask, (void)time_ms;
    *word = DSDN_SEAT_YES;
    int rc = dsdn_journal_append(m->journal, &(struct dsdn_view){batch, sizeof batch}, 1, why);
    return rc ? rc : dsdn_journal_sync(m->journal, why);
}

static int pass_over(void *self, const uint8_t *payload, size_t len, struct dsdn_error *error)
{
    return (void)self, (void)payload, (void)len, (void)error, DSDN_OK;
}

/* One dealer is enough for a measurement. */
static void make_key(void)
{
    static struct dsdn_dkg_secret_dealer dealer;
    const uint8_t session[32] = {7}, random[32] = {8};
    uint8_t sealed[32], publics[MEMBERS_MAX][32];
    uint16_t ids[MEMBERS_MAX] = {0};
    bool good = dsdn_dkg_begin(&dealer, session, 1, list.threshold, random);
    struct dsdn_dkg_package package = dsdn_dkg_published(&dealer);
    for (uint16_t i = 0; i < list.cnt; i++) {
        uint8_t seed[32] = {(uint8_t)(i + 1)};
        dsdn_sign_key_from_seed(&members[i].key, seed);
        ids[i] = (uint16_t)(i + 1);
        members[i].share.id = ids[i];
        if (i) {
            good = good && dsdn_dkg_seal(&dealer, ids[i], members[i].key.public_key, sealed) &&
                   dsdn_dkg_open(&package, ids[i], &members[i].key, sealed, members[i].share.scalar);
        }
    }
    good = good && dsdn_dkg_group(&package, 1, ids, list.cnt, list.group_key, publics[0]) &&
           dsdn_dkg_finish(&dealer, NULL, 0, list.group_key, publics[0], &members[0].share);
    for (uint32_t i = 0; i < list.cnt; i++) {
        memcpy(members[i].share.group_key, list.group_key, 32);
        memcpy(list.list[i].key, members[i].key.public_key, 32);
        memcpy(list.list[i].share, publics[i], 32);
        list.list[i].id = ids[i];
    }
    if (!good) exit(1);
}

static void *sit(void *self)
{
    struct member *m = self;
    struct dsdn_carry_in in;
    struct dsdn_error error;
    for (;;) {
        await(m);
        while (dsdn_carry_next(m->carrier, &in)) {
            if (in.what == DSDN_CARRY_REQUEST) {
                if (delay_ms) usleep(1000 * delay_ms);
                need(dsdn_seat_hear(m->seat, &list, in.bytes, 0, &m->answer, &error), &error);
                dsdn_carry_answer(m->carrier, in.slot, (struct dsdn_view){m->answer.bytes, m->answer.len});
            }
            dsdn_carry_release(m->carrier, &in);
        }
    }
    return NULL;
}

static void open_member(struct member *m, uint32_t number, const char *dir)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    char path[4096];
    bool created;
    uint64_t cut;
    uint16_t port;
    snprintf(path, sizeof path, "%.4000s/member-%u", dir, number);
    struct dsdn_journal_options journal = {.io = &dsdn_io_system,
                                           .path = path,
                                           .kind = DSDN_JOURNAL_SIGNER,
                                           .genesis = genesis,
                                           .payload_max = BATCH,
                                           .record = pass_over};
    need(dsdn_journal_open(&journal, &m->journal, &created, &cut, &error), &error);
    unlink(path);
    m->subjects[0] = (struct dsdn_seat_subject){look, judge, promise, m};
    m->subjects[1] = (struct dsdn_seat_subject){NULL, judge, judge, m};
    struct dsdn_seat_options seat = {
        .genesis = genesis, .key = &m->key, .share = &m->share, .subjects = m->subjects, .subject_cnt = 2};
    m->seat = dsdn_seat_new(&seat);
    struct dsdn_carry_options carrier = {
        .refusals = true, .message_max = DSDN_MEMBER_MESSAGE_MAX, .requests = 16};
    need(dsdn_carry_new(&carrier, &m->carrier, &error), &error);
    need(dsdn_carry_listen(m->carrier, "127.0.0.1:0", &port, &error), &error);
    snprintf(m->address, sizeof m->address, "127.0.0.1:%u", port);
    if (number + 1 == list.cnt) /* its port stays closed */
        dsdn_carry_free(m->carrier);
    else if (number)
        pthread_create(&m->thread, NULL, sit, m);
}

/* Takes what came, and sends what was asked. */
static bool hear(struct dsdn_lead *lead)
{
    struct dsdn_carry_in in;
    bool any = false;
    for (; dsdn_carry_next(members[0].carrier, &in); any = true) {
        if (in.what == DSDN_CARRY_ANSWER) dsdn_lead_hear(lead, in.tag, in.bytes, now_us() / 1000);
        if (in.what == DSDN_CARRY_LOST) dsdn_lead_lost(lead, in.tag, now_us() / 1000);
        dsdn_carry_release(members[0].carrier, &in);
    }
    return any;
}

static void ask_self(struct dsdn_lead *lead, const struct dsdn_lead_out *out)
{
    struct member *self = &members[0];
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_buffer ask = {NULL, 0, 0};
    const uint64_t tag = out->tag;
    need(dsdn_buffer_add(&ask, out->head.bytes, out->head.len, &error), &error);
    if (out->body.len) need(dsdn_buffer_add(&ask, out->body.bytes, out->body.len, &error), &error);
    hear(lead);
    need(dsdn_seat_hear(self->seat, &list, (struct dsdn_view){ask.bytes, ask.len}, 0, &self->answer, &error),
         &error);
    dsdn_lead_hear(lead, tag, (struct dsdn_view){self->answer.bytes, self->answer.len}, now_us() / 1000);
    dsdn_buffer_free(&ask);
}

/* Member 0 leads; false: one of a few failed. */
static bool lead_one(struct dsdn_lead *lead, const struct dsdn_members *among,
                     const struct dsdn_lead_work *work)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_lead_out out;
    struct dsdn_lead_end end;
    uint32_t id;
    need(dsdn_lead_begin(lead, among, work, now_us() / 1000, &id, &error), &error);
    while (!dsdn_lead_ended(lead, now_us() / 1000, &end)) {
        while (dsdn_lead_next(lead, now_us() / 1000, &out)) {
            uint32_t to = dsdn_members_by_key(&list, out.key);
            if (!to)
                ask_self(lead, &out);
            else if (dsdn_carry_ask(members[0].carrier, members[to].address, out.tag, out.head, out.body,
                                    NULL))
                dsdn_lead_lost(lead, out.tag, now_us() / 1000);
        }
        if (!hear(lead)) await(&members[0]);
    }
    if (!end.good && !work->few) need(end.why.code, &end.why);
    return end.good;
}

static uint64_t sign_batch(struct dsdn_lead *lead, uint64_t sequence)
{
    static uint8_t batch[BATCH];
    uint64_t begun = now_us();
    struct dsdn_lead_work work = {.subject = DSDN_SUBJECT_BATCH,
                                  .sequence = sequence,
                                  .digest = {1},
                                  .body = {batch, sizeof batch},
                                  .look = true,
                                  .until_ms = begun / 1000 + 10000};
    dsdn_store64(work.digest + 8, sequence);
    lead_one(lead, &list, &work);
    return now_us() - begun;
}

/* Its signers are named first (sinks/committee/notary.h). */
static uint64_t sign_receipt(struct dsdn_lead *lead, uint32_t number)
{
    static struct dsdn_members few;
    uint64_t begun = now_us();
    struct dsdn_lead_work work = {
        .subject = DSDN_SUBJECT_RECEIPT, .view = number, .digest = {2}, .body = {genesis, 32}, .few = true};
    dsdn_store32(work.digest + 8, number);
    do {
        dsdn_lead_few(lead, &list, now_us() / 1000, &few);
        work.until_ms = now_us() / 1000 + 500;
        work.view += 1u << 24;
    } while (!lead_one(lead, &few, &work));
    return now_us() - begun;
}

/* What one coordinator does for a batch: writes it down, syncs, signs. */
static uint64_t sign_alone(void)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    enum dsdn_seat_word word;
    uint8_t digest[32] = {1}, signature[64];
    uint64_t begun = now_us();
    need(promise(&members[0], NULL, 0, &word, &error), &error);
    dsdn_sign(&members[0].key, digest, signature);
    return now_us() - begun;
}

static int by_size(const void *a, const void *b)
{
    const uint64_t *x = a, *y = b;
    return (*x > *y) - (*x < *y);
}

/* Prints the median and the p99, and returns whether that is below the threshold. */
static bool tell(uint64_t *took, uint32_t cnt)
{
    const uint32_t median = cnt / 2, p99 = (uint32_t)((uint64_t)cnt * 99 / 100);
    qsort(took, cnt, sizeof *took, by_size);
    printf(" %8.1f (%5.1f)", (double)took[median] / 1000, (double)took[p99] / 1000);
    return took[p99] < THRESHOLD_MS * 1000;
}

static bool measure(struct dsdn_lead *lead, uint32_t first, uint32_t cnt)
{
    uint64_t *alone = calloc(3 * (size_t)cnt, sizeof *alone);
    if (!alone) exit(1);
    uint64_t *group = alone + cnt, *receipt = group + cnt;
    for (uint32_t i = 0; i < cnt; i++) { /* by turns: whatever else the disk does, both meet it */
        alone[i] = sign_alone();
        group[i] = sign_batch(lead, first + i);
        receipt[i] = sign_receipt(lead, first + i);
    }
    printf("%u of %u %5u ms", list.threshold, list.cnt, delay_ms);
    bool met = tell(group, cnt);
    met &= tell(receipt, cnt);
    tell(alone, cnt);
    putchar('\n');
    free(alone);
    return met;
}

/* The members' threads never end, so each committee has a process.  Returns its exit status. */
static int run_committee(uint16_t threshold, uint16_t size, uint32_t cnt, const char *dir)
{
    int status;
    fflush(stdout);
    pid_t child = fork();
    if (child) return child > 0 && waitpid(child, &status, 0) == child && WIFEXITED(status) ? WEXITSTATUS(status) : 1;
    list.cnt = size;
    list.threshold = threshold;
    make_key();
    for (uint32_t i = 0; i < size; i++) open_member(&members[i], i, dir);
    struct dsdn_lead_options options = {.genesis = genesis, .key = &members[0].key};
    struct dsdn_lead *lead = dsdn_lead_new(&options);
    bool met = measure(lead, 1, cnt); /* the first batch would take all members */
    delay_ms = DELAY_MS;
    met &= measure(lead, 1 + cnt, cnt / 10 + 1);
    exit(met ? 0 : 3);
}

int main(int argc, char **argv)
{
    static const uint16_t committees[][2] = {{2, 3}, {3, 4}, {5, 7}};
    uint32_t cnt = argc > 1 ? (uint32_t)strtoul(argv[1], NULL, 10) : 1000;
    const char *dir = argc > 2 ? argv[2] : ".";
    bool met = true;
    dsdn_memory_tune();
    if (!cnt) return 1;
    printf("%-6s %8s %16s %16s %16s   ms: median (p99)\n", "", "delay", "batch", "receipt", "one coordinator");
    for (size_t i = 0; i < sizeof committees / sizeof *committees; i++) {
        int status = run_committee(committees[i][0], committees[i][1], cnt, dir);
        if (status && status != 3) return 1;
        met &= !status;
    }
    printf("threshold: p99 below %d ms: %s\n", THRESHOLD_MS, met ? "met" : "missed");
    return met ? 0 : 3;
}
