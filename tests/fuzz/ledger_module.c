/* Ledger modules.  Input: a u16, that many bytes of a module, and the content of a data section for it.  The
 * first inputs have the code of ledger_module.wat, which takes its schema and its host calls from that data.
 *
 * A refusal is safe to print.  What loads runs a short log to the same root with another hash seed, and with
 * a restart from a checkpoint. */
#include "tests/fuzz/fuzz.h"

#include "log/random_event.h"
#include "log/typed.h"
#include "statemachine/checkpoint.h"
#include "tests/support/ledger_rig.h"

enum { EVENTS = 3, INPUT_MAX = 500000 };

static void check_printable(const char *text)
{
    char *copy = (char *)fuzz_copy(text, strlen(text));
    CHECK(dsdn_shown(copy, strlen(text)) == strlen(text) && memcmp(copy, text, strlen(text)) == 0);
    free(copy);
}

static void apply_events(struct ledger *l, struct dsdn_random *random)
{
    const uint32_t own = l->catalogue.events->event_cnt - DSDN_LEDGER_EVENTS;
    uint8_t payload[512];
    uint32_t len;
    l->log.next.time_ms += 1000;
    for (uint32_t i = 0; own && i < EVENTS; i++) {
        const struct dsdn_event_desc *e = &l->catalogue.events->events[DSDN_LEDGER_EVENTS + i % own];
        const uint64_t in_force = dsdn_head(log_state(&l->log))->version;
        const uint8_t version = dsdn_event_newest(e, in_force);
        if (e->since <= in_force &&
            !dsdn_random_payload(random, e, version, payload, sizeof payload, &len, NULL))
            ledger_add(l, e->type, version, payload, len);
    }
    log_apply(&l->log);
}

static void restart(struct log *l)
{
    struct disk disk;
    disk_init(&disk);
    CHECK_OK(dsdn_checkpoint_write(l->engine, (struct dsdn_view){l->genesis.bytes, l->genesis.len}, 1,
                                   &disk.io, "state", NULL, &l->error),
             &l->error);
    dsdn_engine_free(l->engine);
    CHECK_OK(dsdn_checkpoint_restore(l->catalogue, &(struct dsdn_checkpoint_options){0}, &disk.io, "state",
                                     &l->engine, NULL, &l->error),
             &l->error);
    disk_free(&disk);
}

static void play(const struct dsdn_catalogue *catalogue, bool restarts, uint8_t root[32])
{
    static struct ledger l;
    struct dsdn_random random;
    char detail[64] = "";
    dsdn_random_seed(&random, 1);
    if (ledger_open(&l, catalogue, 1 + restarts) == DSDN_OK) {
        apply_events(&l, &random);
        if (restarts) restart(&l.log);
        ledger_upgrade(&l);
        apply_events(&l, &random);
        if (restarts && catalogue->invariants)
            dsdn_invariant_holds(catalogue, catalogue->invariants, log_state(&l.log), &l.log.genesis.event,
                                 detail, sizeof detail);
        story_root(l.log.engine, root);
    }
    check_printable(detail);
    check_printable(l.log.error.message);
    log_close(&l.log);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct input in = {data, size};
    struct dsdn_error error = DSDN_ERROR_INIT;
    const struct dsdn_catalogue *catalogue;
    uint8_t roots[2][32] = {{0}};
    const size_t code_len = take16(&in);
    if (size > INPUT_MAX) return 0;
    struct dsdn_view module = {in.at, in.left};
    if (code_len < in.left)
        module = with_data((struct dsdn_view){in.at, code_len},
                           (struct dsdn_view){in.at + code_len, in.left - code_len});
    uint8_t *bytes = fuzz_copy(module.bytes, module.len); /* so that a read beyond it is seen */
    const int rc = dsdn_ledger_module_load(bytes, module.len, &catalogue, &error);
    free(bytes);
    CHECK(!rc || (rc == DSDN_E_CATALOGUE && error.message[0]));
    check_printable(error.message);
    if (rc) return 0;
    play(catalogue, false, roots[0]);
    play(catalogue, true, roots[1]);
    CHECK(dsdn_equal32(roots[0], roots[1]));
    dsdn_ledger_module_free(catalogue);
    return 0;
}
