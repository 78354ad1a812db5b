/* snapshot.c: `snapshot`, the checkpoints of the network's state whose roots the log records. */
#include "apps/dsdn/session.h"

#include "statemachine/system.h"

static const struct dsdn_sys_row_attestation *next_declaration(const struct dsdn_state *s,
                                                               struct dsdn_walk *walk)
{
    uint32_t row = dsdn_walk_next(walk);
    return row == DSDN_NO_ROW ? NULL : dsdn_sys_attestation_at(s, row);
}

/* The sequencer signs as the zero key. */
static void show_declaration(const struct dsdn_sys_row_attestation *d, struct dsdn_text *t)
{
    char root[65], signer[65] = "sequencer";
    dsdn_hex_encode(d->root, 32, root);
    if (!dsdn_zero32(d->signer)) dsdn_hex_encode(d->signer, 32, signer);
    say_line("%-12llu %s %s", (unsigned long long)dsdn_load64_be(d->sequence), root, signer);
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "sequence", dsdn_load64_be(d->sequence));
    dsdn_text_member_string(t, "root", root);
    dsdn_text_member_string(t, "signer", signer);
    dsdn_text_close(t, '}');
}

/* Shows every declaration about one batch, or without `only` the first one about each.  Returns
 * their number. */
static size_t show(const struct dsdn_state *s, const uint64_t *only)
{
    struct dsdn_text *t = answer_details();
    struct dsdn_walk walk;
    uint64_t previous = UINT64_MAX;
    size_t cnt = 0;
    dsdn_walk_begin(&walk, &s->tables[dsdn_sys_TABLE_attestation], 0, NULL, 0);
    dsdn_text_key(t, only ? "declarations" : "snapshots");
    dsdn_text_open(t, '[');
    for (const struct dsdn_sys_row_attestation *d; (d = next_declaration(s, &walk));) {
        uint64_t sequence = dsdn_load64_be(d->sequence);
        if (only ? sequence != *only : sequence == previous) continue;
        if (!cnt++) say_line("%-12s %-64s %s", "batch", "root", spoken("declared by"));
        show_declaration(d, t);
        previous = sequence;
    }
    dsdn_text_close(t, ']');
    return cnt;
}

static uint64_t newest(const struct dsdn_state *s)
{
    struct dsdn_walk walk;
    uint64_t sequence = 0;
    dsdn_walk_begin(&walk, &s->tables[dsdn_sys_TABLE_attestation], 0, NULL, 0);
    for (const struct dsdn_sys_row_attestation *d; (d = next_declaration(s, &walk));)
        sequence = dsdn_load64_be(d->sequence);
    return sequence;
}

static int command_snapshot(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct session s;
    uint64_t sequence = 0;
    bool is_info = !strcmp(arguments->items[0], "info"), is_named = arguments->cnt > 1;
    if (is_info ? is_named && !cli_number(arguments->items[1], &sequence)
                : is_named || strcmp(arguments->items[0], "list") != 0)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "`snapshot` takes `list` or `info [BATCH]`; see also `dsdn bucket snapshot` and `dsdn-replay snapshot`");
    int rc = session_begin(&s, options, AGENT_READS, error);
    if (rc) return session_close(&s, rc);
    if (!is_named) sequence = newest(session_state(&s));
    size_t cnt = show(session_state(&s), is_info ? &sequence : NULL);
    if (!cnt && is_named)
        rc = dsdn_fail(error, DSDN_E_NOT_FOUND,
                       "the log records no snapshot of batch %llu; see `dsdn snapshot list`",
                       (unsigned long long)sequence);
    else if (!cnt)
        say_line("%s", spoken("the network has declared no snapshot yet"));
    return session_close(&s, rc);
}

const struct cli_command snapshot_command = {
    .name = "snapshot",
    .least = 1,
    .most = 2,
    .usage = "snapshot list\n"
             "snapshot info [BATCH]",
    .doc =
        "Lists the snapshots (checkpoints) of the network's state that the log records.  `info` shows who declared which\n"
        "root for one of them, by default the newest.  For the snapshots of your files, see `dsdn bucket`.",
    .options = {NETWORK_OPTIONS},
    .run = command_snapshot,
};
