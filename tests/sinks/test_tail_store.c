/* A node's store of tails: its limits, and what is left of it after faults of the disk. */
#include "tests/support/io_fault.h"

#include "sinks/tails/file.h"
#include "sinks/tails/store.h"

#include <sys/param.h>

enum { STREAM_BYTES = 4 << 20 };

static struct path scratch, dir;
static struct tail_store *store;
static uint8_t stream[STREAM_BYTES], room[TAIL_PART_MAX];
static uint64_t now_ms;
static bool has_lease;
static uint32_t answer_cnt, failure_cnt;

static void count_failure(void *, const struct dsdn_error *why)
{
    assert_true(why->message[0]);
    failure_cnt++;
}

static int skip_sync(void *, int)
{
    return 0;
}

static int skip_sync_dir(void *, const char *)
{
    return 0;
}

/* io NULL: files that are never synced. */
static void restart_with(const struct dsdn_io *io, uint64_t owner_bytes)
{
    static struct dsdn_io unsynced;
    unsynced = dsdn_io_system;
    unsynced.fsync = skip_sync;
    unsynced.sync_dir = skip_sync_dir;
    const struct tail_store_options options = {
        .dir = dir.text, .io = io ? io : &unsynced, .owner_bytes = owner_bytes, .failed = count_failure};
    tail_store_close(store);
    must(tail_store_open(&options, now_ms, &store, test_error()));
}

static int begin(void **)
{
    scratch = scratch_make();
    dir = sub(&scratch, "tails");
    has_lease = true;
    failure_cnt = 0;
    restart_with(NULL, 0);
    return 0;
}

static int end(void **)
{
    tail_store_close(store);
    store = NULL;
    scratch_remove(&scratch);
    return 0;
}

static void count_answer(struct tail_request *)
{
    answer_cnt++;
}

static void work(void)
{
    for (struct tail_job *job; (job = tail_store_next(store)); tail_job_done(job, now_ms)) tail_job_run(job);
}

static struct tail_request request(uint8_t owner, uint8_t id, enum tail_action action)
{
    return (struct tail_request){.owner = {owner},
                                 .has_lease = has_lease,
                                 .ask = {.action = action, .id = {id}},
                                 .room = room,
                                 .done = count_answer};
}

static struct tail_request appending(uint8_t id, uint64_t start, uint64_t position, size_t len)
{
    struct tail_request r = request(1, id, TAIL_APPEND);
    r.ask.start.position = start;
    r.ask.position = position;
    r.bytes = (struct dsdn_view){stream + position, len};
    return r;
}

static struct tail_request serve(struct tail_request r)
{
    answer_cnt = 0;
    tail_store_take(store, &r, now_ms);
    work();
    assert_int_equal(answer_cnt, 1);
    return r;
}

static enum tail_result ask(uint8_t owner, uint8_t id, enum tail_action action)
{
    return serve(request(owner, id, action)).answer.result;
}

/* Of the first owner's first tail.  Returns its range. */
static struct tail_answer check_bytes(void)
{
    const struct tail_answer range = serve(appending(1, 0, 0, 0)).answer;
    for (struct tail_request r = request(1, 1, TAIL_READ);
         MAX(r.ask.position, range.start.position) < range.end; r.ask.position += r.len) {
        r.ask.position = MAX(r.ask.position, range.start.position);
        r = serve(r);
        assert_true(r.answer.result == TAIL_DONE && r.len &&
                    memcmp(room, stream + r.ask.position, r.len) == 0);
    }
    return range;
}

static struct path first_file(void)
{
    char name[97];
    memset(name, '0', 96);
    name[1] = name[65] = '1';
    name[96] = '\0';
    return sub(&dir, name);
}

static void only_creation_makes_a_tail(void **)
{
    for (enum tail_action action = TAIL_APPEND; action <= TAIL_DISCARD; action++)
        assert_int_equal(ask(1, 1, action), TAIL_ABSENT);
    assert_int_equal(scratch_count(scratch.text), 0);
    assert_true(ask(1, 1, TAIL_CREATE) == TAIL_DONE && ask(1, 1, TAIL_FENCE) == TAIL_DONE);
    assert_int_equal(ask(1, 1, TAIL_CREATE), TAIL_WAS_FENCED);
    assert_true(ask(1, 1, TAIL_DISCARD) == TAIL_DONE && ask(1, 1, TAIL_CREATE) == TAIL_ABSENT);
    assert_true(!scratch_count(dir.text) && !tail_store_counts(store).bytes &&
                !tail_store_counts(store).tails);
}

static void requests_that_wait_share_a_sync_and_keep_their_order(void **)
{
    struct tail_request all[] = {appending(1, 0, 0, 100), appending(1, 10, 50, 100), appending(1, 0, 200, 10),
                                 request(1, 1, TAIL_FENCE), appending(1, 150, 150, 10)};
    const enum tail_result results[] = {TAIL_DONE, TAIL_DONE, TAIL_GAP, TAIL_DONE, TAIL_WAS_FENCED};
    assert_int_equal(ask(1, 1, TAIL_CREATE), TAIL_DONE);
    answer_cnt = 0;
    for (size_t i = 0; i < 5; i++) tail_store_take(store, &all[i], now_ms);
    assert_int_equal(answer_cnt, 0);
    work();
    for (size_t i = 0; i < 5; i++)
        assert_true(all[i].answer.result == results[i] && all[i].answer.start.position == 10 &&
                    all[i].answer.end == 150);
    assert_true(tail_store_counts(store).syncs == 1 && tail_store_counts(store).appended_bytes == 140);
    restart_with(NULL, 0);
    const struct tail_answer refused = serve(appending(1, 150, 150, 10)).answer;
    assert_true(refused.result == TAIL_WAS_FENCED && refused.start.position == 10 &&
                check_bytes().end == 150);
}

static void a_trimmed_tail_uses_its_room_again(void **)
{
    assert_int_equal(ask(1, 1, TAIL_CREATE), TAIL_DONE);
    for (uint64_t at = 0; at < STREAM_BYTES; at += TAIL_PART_MAX) {
        assert_int_equal(serve(appending(1, at ? at - 1000 : 0, at, TAIL_PART_MAX)).answer.result, TAIL_DONE);
        assert_true(tail_store_counts(store).bytes <= TAIL_HEADER_BYTES + (2 * TAIL_BLOCK_BYTES));
        check_bytes();
    }
    assert_int_equal(serve(appending(1, STREAM_BYTES, STREAM_BYTES, 0)).answer.result, TAIL_DONE);
    assert_int_equal(tail_store_counts(store).bytes, TAIL_HEADER_BYTES);
}

static bool check_lease(void *, const uint8_t owner[32])
{
    return owner[0] == 2 || has_lease;
}

static void tidy_after(uint64_t ms)
{
    tail_store_tidy(store, check_lease, NULL, now_ms += ms);
    work();
}

static enum tail_result fill(uint8_t id)
{
    struct tail_answer answer = serve(appending(id, 0, 0, 0)).answer;
    while (answer.result == TAIL_DONE) answer = serve(appending(id, 0, answer.end, 100000)).answer;
    return answer.result;
}

static void owners_and_the_node_have_limits_also_after_a_restart(void **)
{
    const uint64_t limit = 3 << 20;
    restart_with(NULL, limit);
    assert_true(ask(1, 1, TAIL_CREATE) == TAIL_DONE && ask(1, 2, TAIL_CREATE) == TAIL_DONE);
    tail_store_set_limit(store, limit / 2);
    assert_true(fill(1) == TAIL_NODE_FULL && ask(2, 1, TAIL_CREATE) == TAIL_NODE_FULL);
    assert_in_range(tail_store_counts(store).bytes, (limit / 2) - 100000, limit / 2);
    restart_with(NULL, limit);
    assert_true(fill(2) == TAIL_OWNER_FULL && fill(1) == TAIL_OWNER_FULL &&
                ask(1, 3, TAIL_CREATE) == TAIL_OWNER_FULL);
    assert_in_range(tail_store_counts(store).bytes, limit - 100000, limit);
    assert_int_equal(ask(1, 1, TAIL_FENCE), TAIL_DONE);

    restart_with(NULL, 0);
    struct tail_request creation = request(2, 0, TAIL_CREATE);
    for (uint32_t i = 0; i < TAIL_OWNER_TAILS; i++) {
        dsdn_store32(creation.ask.id, i);
        assert_true(serve(creation).answer.result == TAIL_DONE);
        if (i < 3) continue;
        creation.ask.action = TAIL_DISCARD;
        assert_true(serve(creation).answer.result == TAIL_DONE);
        creation.ask.action = TAIL_CREATE;
    }
    dsdn_store32(creation.ask.id, TAIL_OWNER_TAILS);
    now_ms += TAIL_ORPHAN_MS;
    const struct tail_request refused = serve(creation);
    assert_true(refused.answer.result == TAIL_OWNER_FULL && refused.len == 3 * TAIL_ID_BYTES);
    tidy_after(1);
    assert_true(serve(creation).answer.result == TAIL_DONE);
}

static void a_tail_lasts_as_long_as_its_lease(void **)
{
    assert_true(ask(1, 1, TAIL_CREATE) == TAIL_DONE && ask(2, 1, TAIL_CREATE) == TAIL_DONE);
    assert_int_equal(serve(appending(1, 0, 0, 100)).answer.result, TAIL_DONE);
    tidy_after(UINT64_C(1000) * 86400000);
    has_lease = false;
    tidy_after(TAIL_UNLEASED_MS);
    assert_true(ask(1, 2, TAIL_CREATE) == TAIL_NO_LEASE &&
                serve(appending(1, 0, 100, 1)).answer.result == TAIL_NO_LEASE);
    has_lease = true;
    tidy_after(TAIL_UNLEASED_MS);
    has_lease = false;
    tidy_after(1);
    tidy_after(TAIL_UNLEASED_MS - 1);
    assert_true(ask(1, 1, TAIL_FENCE) == TAIL_DONE && check_bytes().end == 100);
    tidy_after(1);
    assert_true(ask(1, 1, TAIL_FENCE) == TAIL_ABSENT && ask(2, 1, TAIL_FENCE) == TAIL_DONE &&
                scratch_count(dir.text) == 1);
}

static struct tail_answer answer_with(const uint8_t *file, size_t len)
{
    spew(first_file().text, file, len);
    restart_with(NULL, 0);
    return serve(appending(1, 0, 0, 0)).answer;
}

static void damage_never_lifts_a_fence_or_shortens_a_tail(void **)
{
    size_t len;
    assert_int_equal(ask(1, 1, TAIL_CREATE), TAIL_DONE);
    assert_true(serve(appending(1, 0, 0, 100)).answer.result == TAIL_DONE &&
                ask(1, 1, TAIL_FENCE) == TAIL_DONE);
    uint8_t *file = slurp(first_file().text, &len);
    for (size_t at = 0; at < len; at += at % TAIL_COPY_BYTES < 80 ? 1 : TAIL_COPY_BYTES - 80) {
        file[at] ^= 1;
        const struct tail_answer answer = answer_with(file, len);
        assert_true(answer.result == TAIL_WAS_FENCED && answer.end == 100);
        file[at] ^= 1;
    }
    assert_true(answer_with(file, len - 1).result == TAIL_ABSENT &&
                answer_with(file, 0).result == TAIL_ABSENT);
    memset(file, 0, len);
    assert_true(answer_with(file, len).result == TAIL_ABSENT && tail_store_counts(store).damaged == 1);
    assert_true(failure_cnt == 3 && !scratch_count(dir.text));
    free(file);
}

/* What the answers so far have promised. */
struct promised {
    bool exists, is_fenced;
    uint64_t end;
};

static void note(struct promised *p, struct tail_request r)
{
    const struct tail_answer answer = serve(r).answer;
    assert_true(answer.result != TAIL_ABSENT || !p->exists);
    if (answer.result == TAIL_ABSENT || answer.result == TAIL_DISK_FAILED) return;
    assert_true(answer.end >= p->end && (!p->is_fenced || answer.end == p->end));
    p->exists = true;
    p->is_fenced |= r.ask.action == TAIL_FENCE || answer.result == TAIL_WAS_FENCED;
    p->end = answer.end;
}

/* Each request is sent twice, as after a failure.  The bytes cross into a second block and use the first
 * again. */
static struct promised play(void)
{
    enum { BLOCK = TAIL_BLOCK_BYTES };
    const struct tail_request all[] = {request(1, 1, TAIL_CREATE),
                                       appending(1, 0, 0, 700),
                                       appending(1, 0, 700, 2000),
                                       appending(1, BLOCK, BLOCK, 1500),
                                       appending(1, (2 * BLOCK) - 600, (2 * BLOCK) - 600, 1300),
                                       appending(1, 2 * BLOCK, (2 * BLOCK) + 700, 900),
                                       request(1, 1, TAIL_FENCE)};
    struct promised p = {};
    for (size_t i = 0; i < 2 * (sizeof all / sizeof *all); i++) note(&p, all[i / 2]);
    return p;
}

/* False: the script makes fewer calls than that. */
static bool survives(uint64_t call, enum fault_kind kind, int code, enum fault_loss loss, uint64_t *seed)
{
    struct fault *f = fault_new();
    restart_with(&f->io, 0);
    f->fail_at = call;
    f->kind = kind;
    f->error = code;
    struct promised p = play();
    const bool was_hit = f->hit;
    if (test_random(seed) % 2) { /* the process comes back, and answers once, before the power fails */
        fault_restart(f);
        restart_with(&f->io, 0);
        note(&p, appending(1, 0, 0, 0));
    }
    fault_power_loss(f, loss, seed);
    restart_with(NULL, 0);
    fault_free(f);
    if (p.exists) {
        const struct tail_answer range = check_bytes();
        assert_true(range.result != TAIL_ABSENT && range.end >= p.end &&
                    range.start.position <= 2 * TAIL_BLOCK_BYTES);
        assert_true(!p.is_fenced || (range.result == TAIL_WAS_FENCED && range.end == p.end));
    }
    (void)unlink(first_file().text);
    assert_true(access(dir.text, F_OK) || !scratch_count(dir.text));
    return was_hit;
}

static void what_was_answered_survives_any_fault_and_a_power_loss(void **)
{
    uint64_t seed = 7;
    uint64_t call = 1;
    for (; survives(call, FAULT_CRASH, 0, REORDERED, &seed); call++) {
        (void)survives(call, FAULT_CRASH, 0, call % 2 ? TORN : LOSE_ALL, &seed);
        (void)survives(call, FAULT_ERRNO, EIO, LOSE_ALL, &seed);
        (void)survives(call, call % 2 ? FAULT_ERRNO : FAULT_ERRNO_ALWAYS, ENOSPC,
                       (enum fault_loss)(call % FAULT_LOSSES), &seed);
    }
    assert_true(call > 50);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(only_creation_makes_a_tail),
        TEST(requests_that_wait_share_a_sync_and_keep_their_order),
        TEST(a_trimmed_tail_uses_its_room_again),
        TEST(owners_and_the_node_have_limits_also_after_a_restart),
        TEST(a_tail_lasts_as_long_as_its_lease),
        TEST(damage_never_lifts_a_fence_or_shortens_a_tail),
        TEST(what_was_answered_survives_any_fault_and_a_power_loss),
    };
    uint64_t seed = 1;
    for (size_t i = 0; i < sizeof stream; i += 8) dsdn_store64(stream + i, test_random(&seed));
    return cmocka_run_group_tests(tests, NULL, NULL);
}
