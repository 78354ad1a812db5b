/* link: dsdn_deploy dsdn_folders */
/* A year of nights with edits, changes of the plan, other jobs, kills, lost data, expiring locks and a theft.
 *
 * The model remembers each path as it was at each snapshot.  Whenever the check passes, a new machine must
 * restore just that, from the last 36 hours and with the planned lock.  After a night without trouble, the
 * check must pass. */
#include "sinks/buckets/recover.h"
#include "tests/support/backup_rig.h"
#include "tests/support/scale.h"

enum { NIGHTS = 365, PATHS = 3, REMEMBERED = 16 };

struct version {
    uint64_t hash, time_ms;
};

static struct {
    unsigned random, night;
    char planned[PATHS + 1];
    uint64_t lock_s;
    struct version last[PATHS]; /* as a backup has last read it */
    struct remembered {
        char name[BUCKET_SNAPSHOT_NAME_MAX + 1];
        struct version paths[PATHS];
    } snapshots[REMEMBERED];
    unsigned snapshot_cnt, passes, alarms, losses;
    bool has_loss; /* since the last good night */
} m;

static unsigned below(unsigned limit)
{
    return (unsigned)rand_r(&m.random) % limit;
}

#define NAME(letter) ((char[]){(char)(letter), 0})
#define EXPECT(condition)                                                                                    \
    do {                                                                                                     \
        if (!(condition)) fail_msg("night %u: not " #condition "; %s", m.night, rig.error.message);          \
    } while (0)

/* ---- the server ---- */

static void choose_name(char name[16], char path)
{
    (void)snprintf(name, 16, below(2) ? "%c/%u" : "%c/0/%u", path, below(4));
}

/* Many of them do not fit the tree, and fail. */
static bool edit(void)
{
    char path = (char)('a' + below(PATHS)), one[16], other[16];
    choose_name(one, path);
    choose_name(other, path);
    switch (below(10)) {
    case 0: return rename(one, other) == 0;
    case 1: return S_ISREG(status_of(one).st_mode) && link(one, other) == 0;
    case 2: return symlink("/nowhere/at/all", one) == 0;
    case 3: return mkfifo(one, 0644) == 0;
    case 4: return mkdir(one, 0750) == 0;
    case 5: return chmod(one, 0700 | below(0100)) == 0;
    case 6:
    case 7: return dsdn_remove_tree(one, NULL) == DSDN_OK;
    default:
        if (!S_ISREG(status_of(one).st_mode) && mknod(one, S_IFREG | 0644, 0) != 0) return false;
        write_at(one, below(30) ? below(99) : 1200000, 1 + below(3000), (char)below(128));
        set_time(one, 1700000000 + below(1000000), 0); /* a night may pass within one tick of the clock */
        return true;
    }
}

static int run(enum backup_kind kind, const char *names)
{
    char before[sizeof b.taken];
    memcpy(before, b.taken, sizeof before);
    int rc = back_up(kind, kind == BACKUP_PLANNED ? "" : names);
    if (!*b.taken || strcmp(before, b.taken) >= 0) return rc;
    for (; *names; names++)
        m.last[*names - 'a'] = (struct version){hash_tree(NAME(*names)), rig.net->time_ms};
    struct remembered *snapshot = &m.snapshots[m.snapshot_cnt++ % REMEMBERED];
    memcpy(snapshot->name, b.taken, sizeof b.taken);
    memcpy(snapshot->paths, m.last, sizeof m.last);
    return rc;
}

static void make_plan(void)
{
    b.request.named.lock_s = m.lock_s;
    b.request.named.keep_ms = 4 * BACKUP_DAY_MS;
    b.request.has_keep = true;
    EXPECT(!run(BACKUP_EDIT, m.planned));
}

static int change_plan(void)
{
    size_t cnt = strlen(m.planned);
    if (below(2)) {
        m.lock_s = b.request.named.lock_s = DAY_S * 2 * below(3);
        b.request.no_lock = !m.lock_s;
    } else if (cnt < PATHS) {
        m.planned[cnt] = (char)('a' + cnt);
    } else {
        word_list_add(&b.request.drops, "%s", FULL("c"));
        m.planned[cnt - 1] = 0;
    }
    return run(BACKUP_EDIT, m.planned);
}

/* ---- the promise ---- */

static bool verify(void)
{
    char checked[sizeof b.chosen];
    if (check()) {
        m.alarms++;
        return false;
    }
    memcpy(checked, b.chosen, sizeof checked);
    EXPECT(!m.lock_s || b.locked_ms > rig.net->time_ms);
    EXPECT(!restore() && strcmp(checked, b.chosen) == 0);
    const struct remembered *snapshot = m.snapshots;
    while (snapshot < m.snapshots + REMEMBERED - 1 && strcmp(snapshot->name, checked) != 0) snapshot++;
    EXPECT(strcmp(snapshot->name, checked) == 0);
    for (const char *path = m.planned; *path; path++) {
        const struct version *version = &snapshot->paths[*path - 'a'];
        EXPECT(version->time_ms + BACKUP_OVERDUE_MS >= rig.net->time_ms);
        EXPECT(version->hash && hash_tree(RESTORED(NAME(*path))) == version->hash);
    }
    m.passes++;
    return true;
}

/* Whatever was lost before it.  Lost files outside the plan cannot be stored again, and fail one run. */
static void expect_good_night(int rc)
{
    if (rc == DSDN_E_INCOMPLETE && m.has_loss && !strchr(m.planned, 'c')) {
        EXPECT(*b.taken && strstr(t.events, in_folder("F:", "c/")));
        rc = run(BACKUP_PLANNED, m.planned);
    }
    EXPECT(!rc);
    EXPECT(verify() && strcmp(b.chosen, b.taken) == 0);
    m.has_loss = false;
}

/* ---- trouble ---- */

/* So many at once that some packs and volumes have no copy left. */
static void lose_nodes(void)
{
    for (size_t i = 0; i < rig.net->state.cnt; i++)
        if (rig.net->state.rows[i].blob && !below(8)) lose(&rig.net->state.rows[i]);
    pass_hours(0);
    if (below(2)) empty_cache();
    m.has_loss = true;
    m.losses++;
}

/* The thief locks a false backup.  The owner notices a day later. */
static void play_theft(void)
{
    struct folder_place top;
    m.lock_s = b.request.named.lock_s = 4 * DAY_S;
    expect_good_night(run(BACKUP_EDIT, m.planned));
    const uint64_t good = hash_tree("a"), theft_ms = rig.net->time_ms + 1;
    put("a/anchor", "ransom");
    b.request.named.lock_s = DAY_S * 2;
    (void)back_up(BACKUP_ONCE, "a");
    remove_from_bucket("");
    pass_hours(24);
    EXPECT(!verify());

    RIG_OK(start_reading(&top));
    folder_release(&top);
    struct recovery r = {.space = t.f.space, .id = top.id, .before_ms = theft_ms};
    RIG_OK(recover_list(&r, &rig.error));
    RIG_OK(recover_open(&r, &(struct recover_options){0}, &rig.error));
    top.bucket = r.state;
    RIG_OK(backup_restore(&(struct backup_source){&t.f, &top, r.base->snapshot, "", NULL, 0}, "rescued",
                          &rig.error));
    recover_free(&r);
    EXPECT(!t.f.totals.failed && hash_tree(in_folder("rescued", "a")) == good);
}

static void play_trouble(void)
{
    switch (below(5)) {
    case 0: break; /* the server is off */
    case 1:
        EXPECT(rename("b", "away") == 0 && run(BACKUP_PLANNED, m.planned) && rename("away", "b") == 0);
        break;
    case 2:
        if (!m.has_loss) remove_from_bucket("a/anchor");
        break;
    default: b.waits_left = 1 + (int)below(60); (void)run(BACKUP_PLANNED, m.planned);
    }
    pass_hours(1);
    if (below(2)) (void)run(BACKUP_ONCE, NAME('a' + below(PATHS)));
    (void)verify();
}

static void play_night(void)
{
    for (unsigned edits = below(4); edits;) edits -= edit();
    if (below(3))
        expect_good_night(below(10) ? run(BACKUP_PLANNED, m.planned) : change_plan());
    else
        play_trouble();
    if (below(20)) return;
    lose_nodes();
    (void)verify();
}

static void whatever_passes_the_check_is_restored(void **state)
{
    (void)state;
    const unsigned nights = 1 + (NIGHTS - 1) / (unsigned)test_stride();
    m.random = (unsigned)test_environment("DSDN_SEED");
    print_message("seed %u\n", m.random);
    const unsigned theft = below(nights);
    put("a/anchor", "a");
    put("b/anchor", "b");
    put("c/anchor", "c");
    memcpy(m.planned, "ab", sizeof "ab");
    m.lock_s = 2 * DAY_S;
    make_plan();
    for (; m.night < nights; m.night++) {
        pass_hours(24);
        (m.night == theft ? play_theft : play_night)();
    }
    print_message("%u checks passed and %u failed; %u losses, last in %s\n", m.passes, m.alarms, m.losses,
                  b.used);
    assert_true(m.passes >= nights / 3 && m.alarms);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(whatever_passes_the_check_is_restored, backup_setup, rig_teardown)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
