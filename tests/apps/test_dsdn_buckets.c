/* link: --wrap=client_space_open --wrap=client_space_close --wrap=client_space_fund
   --wrap=client_space_flush --wrap=client_space_renew --wrap=client_space_ask_writers --wrap=space_find
   --wrap=space_give_up --wrap=space_visit --wrap=space_create --wrap=space_reached --wrap=bucket_settings
   --wrap=bucket_id --wrap=bucket_release --wrap=bucket_writable --wrap=bucket_configure
   --wrap=bucket_snapshot_create --wrap=client_bucket_history --wrap=client_commit_batch
   --wrap=client_bucket_survey --wrap=client_bucket_verify --wrap=client_space_damage
   --wrap=client_bucket_upkeep --wrap=clock_ticks --wrap=clock_time
   --wrap=clock_sleep --wrap=dsdn_engine_apply --wrap=follower_open --wrap=follower_close
   --wrap=follower_catch_up --wrap=follower_turn --wrap=follower_state --wrap=dsdn_follow_status
   --wrap=dsdn_follow_sync --wrap=dsdn_follow_store --wrap=client_outage_open --wrap=client_outage_turn
   --wrap=client_outage_report --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll
   --wrap=submission_end
   --wrap=bucket_cursor_new --wrap=bucket_cursor_free --wrap=bucket_cursor_next --wrap=remote_status
   --wrap=client_space_deposit --wrap=client_space_withdraw --wrap=client_space_report
   --wrap=client_bucket_report --wrap=space_list --wrap=client_space_seal --wrap=seal_explain_missing
   --wrap=client_car_import --wrap=client_car_export --wrap=bucket_snapshot_delete --wrap=client_space_wait
   --wrap=client_trail_add_subject --wrap=space_check_features --wrap=bucket_check_features */
/* The command line of dsdn: the settings, history and upkeep of a bucket (docs/man/dsdn.1). */
#include "tests/apps/dsdn_rig.h"

#include "products/storage/client/buckets/bucket_health.h"
#include "products/storage/client/buckets/bucket_history.h"
#include "products/storage/client/buckets/bucket_lock.h"
#include "products/storage/client/buckets/bucket_report.h"
#include "products/storage/client/buckets/damage.h"
#include "products/storage/client/files/car.h"

/* The bucket "abc" has 5 copies, and CAROL as its second reader.  WRITER 1 is this machine. */
static struct bucket_settings settings = {.name = "abc", .copies = 5, .reader_cnt = 2, .writer.name = "host"};
static struct client_space space = {.writer.id = {1}};
static const struct bucket_id id = {.owner = {0xaa}, .head = {0xbb}};

/* The error that the line has named in a variable, or OK. */
static int result_of(const char *variable, struct dsdn_error *error)
{
    return getenv(variable) ? dsdn_fail(error, dsdn_error_find(getenv(variable)), "%s fails", variable)
                            : DSDN_OK;
}

static int find(struct bucket **found, struct dsdn_error *error)
{
    if (scripted("LOADING")) return DSDN_E_AGAIN;
    *found = getenv("FIND") ? NULL : (struct bucket *)&settings;
    return result_of("FIND", error);
}

INSTEAD(int, client_space_open,
        (struct dsdn * a, const struct client_space_options *o, struct client_space **opened, ERROR))
{
    (void)why;
    space.client = a;
    TRACE("opened %u", o->number);
    settings.writer.id[0] = (uint8_t)scripted("WRITER");
    memcpy(settings.readers[1], rig_key(CAROL), 32);
    if (scripted("PRIVATE")) settings.enc = DSDN_FILE_AES;
    *opened = &space;
    return DSDN_OK;
}

INSTEAD(void, client_space_close, (struct client_space * s))
{
    (void)s;
}

INSTEAD(int, client_space_fund, (struct client_space * s, const struct space_need *need, ERROR))
{
    (void)s;
    TRACE("funded %u", need->copies);
    return result_of("FUND", why);
}

INSTEAD(int, client_space_flush, (struct client_space * s, ERROR))
{
    (void)s;
    TRACE("%s", "flushed");
    return result_of("FLUSH", why);
}

INSTEAD(int, client_space_seal, (struct client_space * s, bool all, ERROR))
{
    (void)s, (void)why;
    assert_true(all);
    return DSDN_OK;
}

INSTEAD(int, seal_explain_missing, (struct space * s, const char *name, ERROR))
{
    (void)s, (void)name, (void)why;
    return DSDN_OK;
}

INSTEAD(int, client_space_renew, (struct client_space * s, ERROR))
{
    (void)s;
    return result_of("RENEW", why);
}

INSTEAD(int, client_space_ask_writers,
        (struct client_space * s, const struct writers_query *query, struct writers_backlog *backlog, ERROR))
{
    (void)s, (void)backlog;
    return query->lenient ? DSDN_OK : result_of("WRITERS", why);
}

INSTEAD(int, space_find, (struct space * s, const char *name, struct bucket **found, ERROR))
{
    (void)s, (void)name;
    return find(found, why);
}

INSTEAD(int, space_give_up, (struct space * s, const char *name, struct bucket **found, ERROR))
{
    (void)s;
    TRACE("gave up %s", name);
    return find(found, why);
}

INSTEAD(int, space_visit,
        (struct space * s, const struct bucket_id *wanted, const uint8_t *root, struct bucket **found, ERROR))
{
    (void)s, (void)wanted, (void)root;
    return find(found, why);
}

INSTEAD(int, space_create,
        (struct space * s, const struct bucket_settings *to, struct bucket **made, uint64_t *serial, ERROR))
{
    (void)s, (void)made, (void)serial, (void)why;
    TRACE("created %s public=%d keep=%" PRIu64, to->name, !to->enc, to->keep_ms);
    return unsetenv("FIND");
}

INSTEAD(int, space_check_features, (const struct space *s, const struct bucket_settings *wanted, ERROR))
{
    (void)s, (void)wanted;
    return result_of("FEATURES", why);
}

INSTEAD(int, bucket_check_features,
        (const struct bucket *b, unsigned which, const struct bucket_features *wanted, ERROR))
{
    (void)b, (void)which, (void)wanted;
    return result_of("FEATURES", why);
}

INSTEAD(int, space_reached,
        (struct space * s, struct bucket *b, uint64_t serial, enum bucket_level level, ERROR))
{
    (void)s, (void)b;
    assert_true(serial == 9 && level == BUCKET_LOG);
    return result_of("COMMIT", why);
}

INSTEAD(const struct bucket_settings *, bucket_settings, (const struct bucket *b))
{
    (void)b;
    return &settings;
}

INSTEAD(const struct bucket_id *, bucket_id, (const struct bucket *b))
{
    (void)b;
    return &id;
}

INSTEAD(void, bucket_release, (struct bucket * b))
{
    (void)b;
}

INSTEAD(int, bucket_writable, (struct bucket * b, uint64_t bytes, ERROR))
{
    (void)b, (void)bytes;
    return result_of("WRITE", why);
}

INSTEAD(int, bucket_configure,
        (struct bucket * b, unsigned which, const struct bucket_settings *to, uint64_t *serial, ERROR))
{
    (void)b, (void)serial;
    static const char *const changes[] = {"deleted", "cipher", "copies", "keep", "writer", "add", "remove"};
    for (unsigned i = 0; i < sizeof changes / sizeof *changes; i++)
        if (which >> i & 1) TRACE("changed %s", changes[i]);
    TRACE("keep=%" PRIu64 " writer=%u readers=%u %s", to->keep_ms, to->writer.id[0], to->reader_cnt,
          who(to->readers[0]));
    return scripted_result(why);
}

INSTEAD(int, bucket_snapshot_create, (struct bucket * b, const char *name, uint64_t *serial, ERROR))
{
    (void)b, (void)why;
    TRACE("created %s", name);
    *serial = 9;
    return DSDN_OK;
}

INSTEAD(int, client_bucket_history,
        (struct client_space * s, struct bucket *b, struct bucket_history *h, ERROR))
{
    (void)s, (void)b;
    h->commits = calloc(h->commit_cnt = 2, sizeof *h->commits);
    h->snapshots = calloc(h->snapshot_cnt = 1, sizeof *h->snapshots);
    h->commits[1] = (struct bucket_past){.generation = 2, .time_ms = 3000, .root = {0xcc}};
    h->snapshots[0] = (struct bucket_snapshot){.name = "kept", .commit = h->commits[1]};
    if (scripted("NO_SNAPSHOT")) h->snapshot_cnt = 0;
    return scripted_result(why);
}

INSTEAD(int, client_commit_batch,
        (struct client_space * s, const struct bucket_past *commit, uint64_t *sequence, ERROR))
{
    (void)s, (void)why;
    if (!commit->generation) return DSDN_E_INCOMPLETE;
    *sequence = 4;
    return DSDN_OK;
}

INSTEAD(int, client_bucket_survey, (struct client_space * s, struct bucket *b, struct bucket_usage *u, ERROR))
{
    (void)s, (void)b;
    *u = (struct bucket_usage){.generation = 9,
                               .root = {0xdd},
                               .commits = scripted("NEW") ? 0 : 5,
                               .snapshots = 6,
                               .head.packs = 1,
                               .snapshot.packs = 2,
                               .history.packs = 4,
                               .unused.packs = 8,
                               .missing = scripted("MISSING"),
                               .first_missing = 0xa,
                               .weak = scripted("WEAK"),
                               .first_weak = 0xb};
    return scripted_result(why);
}

INSTEAD(int, client_bucket_verify, (struct client_space * s, struct bucket *b, struct bucket_usage *u, ERROR))
{
    return __wrap_client_bucket_survey(s, b, u, why);
}

INSTEAD(const struct damage *, client_space_damage, (const struct client_space *s))
{
    static struct damaged_copy copies[] = {{.node = {0xee}}};
    static struct damage met = {.copies = copies};
    (void)s;
    met.cnt = scripted("DAMAGED");
    return &met;
}

INSTEAD(int, client_bucket_upkeep,
        (struct client_space * s, const char *name, enum upkeep_mode mode, struct upkeep_report *r, ERROR))
{
    (void)s;
    TRACE("%s purge=%d", name, mode == UPKEEP_PURGE);
    *r = (struct upkeep_report){.deleted_packs = 1,
                                .deleted_bytes = 2,
                                .rewritten_packs = 3,
                                .moved_bytes = 4,
                                .expired_uploads = 5,
                                .spared_packs = scripted("SPARED"),
                                .spared_bytes = 7,
                                .snapshot_bytes = scripted("HELD")};
    return scripted_result(why);
}

static void a_change_is_checked_paid_and_flushed(void **unused)
{
    static const struct command_line lines[] = {
        {"bucket create abc", 2, "exists already|!funded"},
        {"FIND=CHECKSUM bucket create abc", 4, "!funded"},
        {"FIND=NOT_FOUND FEATURES=USAGE bucket create abc --erasure 8+4", 1, "FEATURES fails|!funded"},
        {"FEATURES=USAGE bucket set abc --versioning on", 1, "FEATURES fails|!funded"},
        {"FIND=NOT_FOUND FUND=INCOMPLETE bucket create abc", 6, "!created"},
        {"FIND=NOT_FOUND bucket create abc --public --copies 2 --keep 1m", 0,
         "funded 2\ncreated abc public=1 keep=60000\nflushed|dsdn://abc"},
        {"bucket set abc --copies 2", 0, "funded 2\nchanged copies\nkeep|flushed|upkeep converts"},
        {"bucket set abc --cipher aes --space 2 --json", 0,
         "funded 5\nchanged cipher\nkeep|\"space\":2|\"name\":\"abc\""},
        {"WRITE=INCOMPLETE bucket set abc --keep 1h", 0, "changed keep\nkeep=3600000|!already stored"},
        {"WRITE=LOCKED bucket set abc --keep 0", 2, "!funded"},
        {"FUND=INCOMPLETE bucket set abc --keep 0", 6, "!changed"},
        {"FAILS=IO bucket set abc --keep 0", 2, "!flushed"},
        {"FLUSH=IO bucket set abc --keep 0", 2, "FLUSH fails"},
        {"bucket share abc DAVE", 0, "changed add|readers=1 DAVE|dsdn://aa0{62}/bb0{62}"},
        {"bucket share abc CAROL", 0, "!changed|flushed"},
        {"bucket unshare abc CAROL", 0, "changed remove|readers=1 CAROL"},
        {"bucket unshare abc DAVE", 2, "not shared"},
        {"WRITE=LOCKED bucket take-over abc", 0, "changed writer|writer=1"},
        {"WRITE=IO bucket take-over abc", 2, "!changed"},
        {"bucket release abc", 0, "!changed|flushed"},
        {"WRITER=1 bucket release abc", 0, "changed writer|writer=0"},
        {"WRITER=2 bucket release abc", 2, "the gateway on host"},
        {"WRITER=2 bucket release abc --force", 0, "writer=0|!gave up"},
        {"bucket delete abc --force", 0, "gave up abc|changed deleted|!funded"},
        {"WRITERS=INCOMPLETE bucket flush", 6, "flushed|WRITERS fails"},
        {"WRITERS=INCOMPLETE bucket flush --force", 0, "flushed"},
        {"bucket flush --endpoint host:1", 1, "--endpoint must be"},
        {"RENEW=IO bucket flush abc", 2, "RENEW fails"},
        {"bucket snapshot create abc s --json", 0,
         "funded 5\ncreated s\nflushed|\"name\":\"abc\",\"snapshot\":\"s\""},
        {"WRITE=LOCKED bucket snapshot create abc s", 0, "created s"},
        {"COMMIT=EXISTS bucket snapshot create abc s", 2, "COMMIT fails"},
        {"bucket snapshot create abc seq:1", 1, "!funded"},
    };
    (void)unused;
    RUN_LINES(lines, rig.home.text);
}

static void history_and_upkeep_are_reported(void **unused)
{
    static const struct command_line lines[] = {
        {"bucket history abc --json", 0,
         "\"time_ms\":0,\"root\"|\"generation\":2,\"time_ms\":3000,\"sequence\":4,\"root\":\"cc0{62}\""},
        {"bucket history dsdn://a{64}/b{64}", 0, "1970-01-01T00:00:03.000Z  seq:4"},
        {"FAILS=IO bucket history abc", 2, "!seq:4"},
        {"FIND=NOT_FOUND bucket history abc", 2, "no bucket named"},
        {"bucket snapshot list abc --json", 0,
         "\"snapshots\":[{\"name\":\"kept\",\"generation\":2,\"time_ms\":3000,\"root\""},
        {"bucket snapshot list abc --days 1", 1, "usage"},
        {"bucket verify abc", 0, "5 commits, 6 snapshots and 7 packs"},
        {"DAMAGED=1 bucket verify abc", 6, "node ee0{14} has a damaged copy"},
        {"bucket verify abc --restart", 1, "go with --read-data"},
        {"bucket verify abc --read-data -o -", 1, "a local folder"},
        {"NEW=1 bucket verify abc", 6, "not in the log yet"},
        {"WEAK=1 bucket verify abc", 6, "such as 0{15}b"},
        {"MISSING=1 WEAK=2 bucket verify abc --json", 4,
         "such as "
         "0{15}a|\"generation\":9,\"commits\":5,\"snapshots\":6,\"packs\":7,\"packs_missing\":1,\"packs_"
         "short_of_copies\":2"},
        {"SPARED=6 HELD=8 bucket compact abc --json", 0,
         "abc "
         "purge=0|\"deleted_packs\":1,\"deleted_bytes\":2,\"rewritten_packs\":3,\"moved_bytes\":4,\"expired_"
         "uploads\":5,\"left_packs\":6,\"left_bytes\":7,\"snapshot_bytes\":8"},
        {"bucket purge abc", 0,
         "purge=1|2 bytes in 1 pack|4 bytes out of 3 packs|5 unfinished uploads|!left|!kept"},
        {"SPARED=1 HELD=8 bucket purge abc", 6, "7 bytes in 1 pack|hold 8 old bytes|kept|purge again later"},
        {"FIND=NOT_FOUND HELD=8 bucket purge abc", 0, "abc purge=1|!kept"},
        {"FAILS=IO bucket purge abc", 2, "!deleted"},
        {"bucket purge dsdn://a{64}/b{64}", 1, "the name of a whole bucket"},
    };
    (void)unused;
    RUN_LINES(lines, rig.home.text);
}

INSTEAD(struct bucket_cursor *, bucket_cursor_new, (struct bucket * b))
{
    return (struct bucket_cursor *)b;
}

INSTEAD(void, bucket_cursor_free, (struct bucket_cursor * cursor))
{
    (void)cursor;
}

INSTEAD(int, bucket_cursor_next, (struct bucket_cursor * cursor, struct bucket_entry **entry, ERROR))
{
    (void)cursor;
    static const uint8_t keys[] = {'a', BUCKET_INTERNAL};
    if (getenv("NEXT")) return result_of("NEXT", why);
    *entry = calloc(1, sizeof **entry);
    (*entry)->key = (struct dsdn_view){keys + scripted("INTERNAL"), 1};
    return DSDN_OK;
}

INSTEAD(void, remote_status, (const struct remote *remote, struct remote_status *status))
{
    (void)remote;
    *status = (struct remote_status){.balance = 9};
}

INSTEAD(int, client_space_deposit, (struct client_space * s, uint64_t units, ERROR))
{
    (void)s;
    TRACE("deposit %" PRIu64, units);
    return scripted_result(why);
}

INSTEAD(int, client_space_withdraw, (struct client_space * s, uint64_t *units, ERROR))
{
    (void)s;
    TRACE("withdraw %" PRIu64, *units);
    *units = 4;
    return scripted_result(why);
}

INSTEAD(int, client_space_report,
        (struct client_space * s, const struct writers_backlog *others, FILE *out, struct dsdn_text *json,
         ERROR))
{
    (void)s, (void)others, (void)out, (void)json;
    TRACE("%s", "of the space");
    return scripted_result(why);
}

INSTEAD(int, client_bucket_report,
        (struct client_space * s, struct bucket *b, const struct writers_backlog *others, FILE *out,
         struct dsdn_text *json, ERROR))
{
    (void)s, (void)b, (void)others, (void)out, (void)json;
    TRACE("%s", "of the bucket");
    return scripted_result(why);
}

INSTEAD(int, space_list, (struct space * s, void (*each)(void *, struct bucket *), void *self, ERROR))
{
    (void)s;
    each(self, (struct bucket *)&settings);
    return scripted_result(why);
}

static void buckets_are_listed_funded_and_deleted_when_empty(void **unused)
{
    static const struct command_line lines[] = {
        {"bucket delete abc", 1, "is not empty|!changed"},
        {"INTERNAL=1 bucket delete abc", 1, "has snapshots (kept); --force|!changed"},
        {"NO_SNAPSHOT=1 INTERNAL=1 bucket delete abc", 0, "changed deleted|bucket purge abc"},
        {"NO_SNAPSHOT=1 NEXT=NOT_FOUND bucket delete abc", 0, "changed deleted"},
        {"NEXT=IO bucket delete abc", 2, "!changed"},
        {"FAILS=IO bucket delete abc --force", 2, "!purge"},
        {"bucket flush --json", 0, "\"details\":{\"space\":0}"},
        {"bucket fund 2 --json", 0, "deposit 200000000|\"amount\":\"200000000\",\"balance\":\"9\""},
        {"bucket withdraw all --space 2", 0, "withdraw 0|moved 0.00000004|space 2 has 0.00000009"},
        {"FAILS=IO bucket withdraw 1", 2, "withdraw 100000000|!tokens"},
        {"bucket withdraw some", 1, "not a number"},
        {"bucket list", 0, "abc"},
        {"bucket list --json", 0, "\"buckets\":[{|\"name\":\"abc\""},
        {"bucket status", 0, "of the space"},
        {"bucket status abc --json", 0, "of the bucket|\"details\":{}"},
        {"bucket status abc def", 1, "usage"},
        {"bucket other", 1, "unknown subcommand"},
        {"s3 init", 0, "funded 3|!not funded"},
    };
    (void)unused;
    RUN_LINES(lines, rig.home.text);
}

INSTEAD(int, client_car_import,
        (struct client_space * s, const struct car_job *job, const struct bucket_settings *to, ERROR))
{
    (void)s;
    TRACE("import %s to %s force=%d", job->path, to->name, job->replace);
    if (getenv("ROOT")) job->root(getenv("ROOT"));
    TRACE("public=%d", !to->enc);
    return scripted_result(why);
}

INSTEAD(int, client_car_export, (struct client_space * s, const struct car_job *job, ERROR))
{
    (void)s;
    TRACE("export %s to %s force=%d", job->address, job->path, job->replace);
    return scripted_result(why);
}

static void buckets_appear_in_ls_and_take_car_files(void **unused)
{
    static const struct command_line lines[] = {
        {"ls --key @CAROL", 0, "- dsdn://abc|!no files|!also shows"},
        {"ls --key @CAROL -l", 0, "- 1970-01-01T00:00:00Z public dsdn://abc"},
        {"PRIVATE=1 ls --key @CAROL -l", 0, "private dsdn://abc"},
        {"ls --key @CAROL --json", 0, "\"entries\":[{"},
        {"list --key @CAROL", 0, "has no files|!dsdn://abc"},
        {"car import a dsdn://abc --force --json", 0,
         "import a to abc force=1|\"address\":\"dsdn://abc\",\"file\":\"a\",\"roots\":[]"},
        {"car export dsdn://abc -o f --json", 0, "export dsdn://abc to f force=0|!roots"},
        {"car import a dsdn://a{64}/b{64}", 1, "can only be read"},
        {"car export a dsdn://abc", 1, "usage"},
        {"car other dsdn://abc", 1, "usage"},
    };
    (void)unused;
    RUN_LINES(lines, rig.home.text);
}

INSTEAD(int, bucket_snapshot_delete, (struct bucket * b, const char *name, uint64_t *serial, ERROR))
{
    (void)b, (void)why;
    TRACE("deleted %s", name);
    *serial = 9;
    return DSDN_OK;
}

INSTEAD(int, client_space_wait, (struct client_space * s, ERROR))
{
    (void)s, (void)why;
    TRACE("%s", "waited");
    return unsetenv("LOADING");
}

static void results_name_their_bucket_and_roots(void **unused)
{
    static const struct command_line lines[] = {
        {"LOADING=1 bucket create abc", 2, "waited|exists already"},
        {"LOADING=1 bucket status abc", 0, "waited|of the bucket"},
        {"bucket snapshot delete abc s", 0, "deleted s\nflushed|!created"},
        {"FUND=INCOMPLETE bucket snapshot delete abc s", 6, "!deleted"},
        {"bucket snapshot list abc", 0, "2  1970-01-01T00:00:03.000Z  kept {12}cc0{62}"},
        {"bucket history", 1, "usage: dsdn bucket history NAME"},
        {"bucket verify abc", 0, "root: {8}dd0{62}"},
        {"SUBJECTS=1 bucket verify abc --json", 0,
         "\"root\":\"dd0{62}\"|subject object "
         "b186d2a304197efad912ab1bb43cdf0e4dccdf1e3778429f4158986dab11b2d4"},
        {"SUBJECTS=1 bucket flush abc", 0, "subject object"},
        {"bucket create dsdn://", 1, "!opened"},
        {"bucket create n{200}", 1, "!opened"},
        {"ls --key @CAROL --space 3", 0,
         "opened 3|b186d2a304197efad912ab1bb43cdf0e4dccdf1e3778429f4158986dab11b2d4 - dsdn://abc"},
        {"ROOT=bafy car import a dsdn://abc", 0, "bafy\n|public=0"},
        {"ROOT=bafy car import a dsdn://abc --json", 0, "\"roots\":[{\"cid\":\"bafy\"}]"},
    };
    (void)unused;
    RUN_WITH_KEYS(lines);
}

int __wrap_main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_change_is_checked_paid_and_flushed),
        cmocka_unit_test(history_and_upkeep_are_reported),
        cmocka_unit_test(buckets_are_listed_funded_and_deleted_when_empty),
        cmocka_unit_test(results_name_their_bucket_and_roots),
        cmocka_unit_test(buckets_appear_in_ls_and_take_car_files),
    };
    return cmocka_run_group_tests(tests, open_home, rig_end);
}
