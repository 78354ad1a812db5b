/* link: --wrap=fsync --wrap=rename --wrap=flock */
/* The syncs and file modes of a space's directory, when it is created and when it is opened after a kill. */
#include "tests/support/sync_trace.h"

#include "tests/support/space_rig.h"

static int set_up(void)
{
    int rc = rig_setup(NULL);
    rig.sides[0].options.dir = "s";
    return rc;
}

static void tear_down(void)
{
    (void)rig_teardown(NULL);
}

static int with_a_spooled_pack(void)
{
    static const uint8_t bytes[1 << 16];
    int rc = set_up();
    struct side *s = side_start(0);
    RIG_OK(rig_try_put(s->bucket, "key", (struct dsdn_view){bytes, sizeof bytes}, (struct bucket_change){0},
                       0, NULL));
    side_stop(s);
    return rc;
}

static int open_space(void)
{
    struct side *s = &rig.sides[0];
    s->options.remote = &fake_join(rig.net, rig.key.public_key)->remote;
    return space_open(&s->options, &s->space, &rig.error);
}

#define OPENS_JOURNAL "try s/journal, sync s/journal, sync s"

static struct sync_case cases[] = {
    {"create", set_up, open_space,
     "sync ., " REPLACES("s", "journal") ", " OPENS_JOURNAL ", sync s, sync s, sync s", "s s/*", 0},
    {"find a pack", with_a_spooled_pack, open_space,
     "sync ., " OPENS_JOURNAL ", sync s/spool/#*, sync s, sync s/spool", "s/spool/*", 0},
};

SYNC_CASES_MAIN(cases, tear_down)
