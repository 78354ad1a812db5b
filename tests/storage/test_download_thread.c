/* link: --wrap=dsdn_cpu_has --wrap=dsdn_cpu_usable --wrap=hash_thread_add --wrap=hash_thread_wait */
/* A download whose hash is computed on a second thread, on any processor. */
#include "tests/support/files_util.h"

#include "log/cpu.h"
#include "products/storage/files/hash_thread.h"

static bool thread_pays;
static struct hash_job late_job;
static uint64_t threaded_bytes;

__typeof__(dsdn_cpu_has) __real_dsdn_cpu_has, __wrap_dsdn_cpu_has;
__typeof__(dsdn_cpu_usable) __real_dsdn_cpu_usable, __wrap_dsdn_cpu_usable;
__typeof__(hash_thread_add) __real_hash_thread_add, __wrap_hash_thread_add;
__typeof__(hash_thread_wait) __real_hash_thread_wait, __wrap_hash_thread_wait;

bool __wrap_dsdn_cpu_has(unsigned features)
{
    return !(thread_pays && features & DSDN_CPU_SHA) && __real_dsdn_cpu_has(features);
}

unsigned __wrap_dsdn_cpu_usable(void)
{
    return thread_pays ? 2 : __real_dsdn_cpu_usable();
}

static void pass_late_job(struct hash_thread *thread)
{
    if (late_job.whole) __real_hash_thread_add(thread, &late_job);
    late_job.whole = NULL;
}

/* The thread is always one job behind, until somebody waits for it. */
void __wrap_hash_thread_add(struct hash_thread *thread, const struct hash_job *job)
{
    static uint8_t text[DSDN_LEAF_BYTES];
    if (!thread) {
        __real_hash_thread_add(NULL, job);
        return;
    }
    pass_late_job(thread);
    late_job = *job;
    late_job.text.bytes = memcpy(text, job->text.bytes, job->text.len);
    threaded_bytes += job->text.len;
}

void __wrap_hash_thread_wait(struct hash_thread *thread)
{
    if (thread) pass_late_job(thread);
    __real_hash_thread_wait(thread);
}

static void the_verdict_waits_for_the_thread(void **unused)
{
    (void)unused;
    struct path folder = scratch_make();
    struct net *n = net_new(3, (4 << 20) + 5, 1);
    const struct dsdn_download_world world = download_world(n);
    struct dsdn_download_options o = {.io = &dsdn_io_system, .len = UINT64_MAX, .may_use_thread = true};
    struct dsdn_download *d;
    upload_all(n, folder.text, DSDN_FILE_PLAIN);
    memcpy(o.object, n->object, 32);
    thread_pays = true;
    must(dsdn_download_open(&o, &world, &d, &error));
    must(download_drive(n, d));
    thread_pays = false;
    assert_int_equal(threaded_bytes, n->size);
    assert_int_equal(n->got_len, n->size);
    assert_memory_equal(n->got, n->file, n->size);
    dsdn_download_free(d);
    net_free(n);
    scratch_remove(&folder);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_verdict_waits_for_the_thread)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
