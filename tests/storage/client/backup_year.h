/* backup_year.h: a year of an enrolled server's nights, in either mode.  Static functions only.
 *
 * It has edits, changes of the plan, other jobs, kills, lost data and expiring locks.  Every few nights a
 * thief or an administrator does one of DEEDS, often for longer than the locks last.  In the first months,
 * each deed is followed by one of the OTHER_MACHINES: a clone, a rebuilt or restored server, a container that
 * is new each night, or a neighbour whose nights overlap with the server's.
 *
 * The model remembers what the owner wants, and each path as it was at each snapshot.  Whenever the check
 * passes, a new machine must restore just that, from the last 36 hours and with the wanted lock.
 * After a night without trouble, the check must pass. */
#ifndef DSDN_TESTS_BACKUP_YEAR_H
#define DSDN_TESTS_BACKUP_YEAR_H

#include "tests/support/backup_rig.h"
#include "tests/support/scale.h"

#include <sched.h>
#include <sys/mount.h>

enum { NIGHTS = 365, PATHS = 3, REMEMBERED = 16, KEEP_DAYS = 4 };

/* No edit touches these, so a restore must have them wherever the administrator has put their folders. */
static const char *const TREASURES[] = {"a/anchor", "a/data/orders.csv", "b/anchor", "b/disk/mail"};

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
    unsigned deeds, machines;
    bool can_mount;
    void (*after_run)(void); /* may be NULL */
    bool has_loss;           /* since the last good night */
} m;

static unsigned below(unsigned limit)
{
    return (unsigned)rand_r(&m.random) % limit;
}

#define NAME(letter) ((char[]){(char)(letter), 0})
#define EXPECT(condition)                                                                                    \
    do {                                                                                                     \
        if (!(condition))                                                                                    \
            fail_msg("night %u: not " #condition "; %s\n%s", m.night, rig.error.message, b.said);            \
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

static void remember(const char *name)
{
    struct remembered *snapshot = &m.snapshots[m.snapshot_cnt++ % REMEMBERED];
    memcpy(snapshot->name, name, sizeof snapshot->name);
    memcpy(snapshot->paths, m.last, sizeof m.last);
}

static int run(enum backup_kind kind, const char *names)
{
    char before[sizeof b.taken];
    memcpy(before, b.taken, sizeof before);
    b.request.named.restic |= b.restic != NULL;
    int rc = back_up(kind, kind == BACKUP_PLANNED ? "" : names);
    t.options.force = t.options.dry_run = false;
    if (!*b.taken || strcmp(before, b.taken) >= 0) return rc;
    for (; *names; names++)
        m.last[*names - 'a'] = (struct version){hash_tree((char[]){*names, '/', '.', 0}), rig.net->time_ms};
    remember(b.taken);
    return rc;
}

static void request_wanted_terms(void)
{
    b.request.named.lock_s = m.lock_s;
    b.request.no_lock = !m.lock_s;
    b.request.named.keep_ms = KEEP_DAYS * BACKUP_DAY_MS;
    b.request.has_keep = b.request.no_exclude = true;
    b.request.named.days = 30;
    b.copies = 3;
}

static int make_plan(void)
{
    request_wanted_terms();
    b.which = BUCKET_SET_COPIES | BUCKET_SET_ERASURE;
    return run(BACKUP_EDIT, m.planned);
}

/* ---- the promise ---- */

enum verdict { FAILED, WARNED, SILENT };

static void expect_treasures(void)
{
    char real[PATH_MAX];
    for (size_t i = 0; i < sizeof TREASURES / sizeof *TREASURES; i++) {
        EXPECT(realpath(RESTORED(TREASURES[i]), real) && strstr(real, FULL("out/")) == real);
        EXPECT(strcmp(content(real), TREASURES[i]) == 0);
    }
}

/* The warning of a bucket that a spare has replaced lasts all year, and excuses nothing. */
static bool has_warned(void)
{
    for (const char *line = b.said, *end; (end = strchr(line, '\n')); line = end + 1) {
        const char *lost = strstr(line, "its snapshots cannot be listed");
        if (!lost || lost > end) return true;
    }
    return false;
}

/* No night stores again what a backup by hand has lost, so it is a gap. */
static bool only_unplanned_fails(int rc)
{
    if (rc != DSDN_E_INCOMPLETE || strchr(m.planned, 'c')) return !rc;
    return strstr(t.events, in_folder("F:", "c")) && !strstr(t.events, in_folder("F:", "a")) &&
           !strstr(t.events, in_folder("F:", "b"));
}

static enum verdict verify(void)
{
    char checked[sizeof b.chosen];
    struct backup_label label;
    int rc = check();
    bool is_silent = !rc && !has_warned();
    m.alarms += !is_silent;
    if (rc) return FAILED;
    memcpy(checked, b.chosen, sizeof checked);
    EXPECT(b.restored_files && backup_name_read(checked, &label) &&
           label.keep_ms >= KEEP_DAYS * BACKUP_DAY_MS);
    EXPECT(only_unplanned_fails(restore()) && strcmp(checked, b.chosen) == 0);
    const struct remembered *snapshot = m.snapshots;
    while (snapshot < m.snapshots + REMEMBERED - 1 && strcmp(snapshot->name, checked) != 0) snapshot++;
    EXPECT(strcmp(snapshot->name, checked) == 0);
    for (const char *path = m.planned; *path; path++) {
        const struct version *version = &snapshot->paths[*path - 'a'];
        EXPECT(version->time_ms + BACKUP_OVERDUE_MS >= rig.net->time_ms);
        EXPECT(!m.lock_s || b.locked_ms + BACKUP_DAY_MS / 2 >= version->time_ms + m.lock_s * 1000);
        EXPECT(version->hash && hash_tree(RESTORED(NAME(*path))) == version->hash);
    }
    expect_treasures();
    m.passes += is_silent;
    return is_silent ? SILENT : WARNED;
}

/* Whatever was lost before it.  Lost files outside the plan cannot be stored again, and fail one run. */
static void expect_stored(int rc)
{
    if (rc == DSDN_E_INCOMPLETE && m.has_loss && !strchr(m.planned, 'c')) {
        EXPECT(*b.taken && strstr(t.events, in_folder("F:", "c/")));
        rc = run(BACKUP_PLANNED, m.planned);
    }
    EXPECT(!rc);
    m.has_loss = false;
    if (m.after_run) m.after_run();
}

/* Edits often halve a path, or put a link in the place of a folder. */
static bool edits_need_acceptance(void)
{
    return strstr(rig.error.message, "has shrunk by half") ||
           strstr(rig.error.message, "may have become a link");
}

static void expect_good_check(void)
{
    enum verdict verdict = verify();
    if (verdict == FAILED && edits_need_acceptance()) {
        EXPECT(!accept_backup());
        verdict = verify();
    }
    EXPECT(verdict == SILENT && strcmp(b.chosen, b.taken) == 0);
}

static void change_plan(void)
{
    size_t cnt = strlen(m.planned);
    uint64_t lock_s = m.lock_s;
    if (below(2)) {
        m.lock_s = b.request.named.lock_s = DAY_S * 2 * below(3);
        b.request.no_lock = !m.lock_s;
    } else if (cnt < PATHS) {
        m.planned[cnt] = (char)('a' + cnt);
    } else {
        word_list_add(&b.request.drops, "%s", FULL("c"));
        m.planned[cnt - 1] = 0;
    }
    expect_stored(run(BACKUP_EDIT, m.planned));
    if (m.lock_s < lock_s || strlen(m.planned) < cnt) EXPECT(verify() == FAILED && !accept_backup());
}

static void begin_night(void)
{
    m.night++;
    pass_hours(24);
    for (unsigned edits = below(4); edits;) edits -= edit();
}

/* ---- the thief ---- */

enum option {
    NO_OPTION,
    NO_LOCK,
    LOCK,
    KEEP,
    DAYS,
    EXCLUDE,
    EXCLUDE_FROM,
    DROP,
    COPIES,
    ERASURE,
    HOME,
    FORCE,
    DRY_RUN,
    STOP
};

static int run_with(enum backup_kind kind, enum option option)
{
    struct backup_request *r = &b.request;
    const struct backup_home home = {.dir = "home", .bucket = BUCKET};
    const char *paths = m.planned;
    request_wanted_terms();
    switch (option) {
    case NO_OPTION: break;
    case NO_LOCK: r->named.lock_s = 0, r->no_lock = true; break;
    case LOCK: r->named.lock_s = DAY_S; break;
    case KEEP: r->named.keep_ms = m.lock_s * 1000; break;
    case DAYS: r->named.days = 1; break;
    case EXCLUDE: word_list_add(&r->named.excludes, "*.csv"); break;
    case EXCLUDE_FROM:
        put("list", "orders.*\n");
        RIG_OK(backup_plan_name_list(&r->named, "list", &rig.error));
        break;
    case DROP:
        if (kind == BACKUP_EDIT) word_list_add(&r->drops, "%s", FULL("a"));
        paths++;
        break;
    case COPIES: b.copies = 1, b.which = BUCKET_SET_COPIES; break;
    case ERASURE: b.features.erasure = (struct bucket_erasure){2, 1}, b.which = BUCKET_SET_ERASURE; break;
    case HOME: b.home = "a/data"; break;
    case FORCE: t.options.force = true; break;
    case DRY_RUN: t.options.dry_run = true; break;
    case STOP:
        RIG_OK(backup_home_stop(&home, &rig.error));
        paths++;
        break;
    }
    return run(kind, paths);
}

static void remove_stored_files(void)
{
    remove_path_from_bucket(b.restic ? "/data/" : FULL("a/data/"));
}

static void keep_one_copy(void)
{
    set_redundancy(1, (struct bucket_erasure){0});
}

static void use_weak_code(void)
{
    set_redundancy(3, (struct bucket_erasure){2, 1});
}

static void snapshot_by_hand(void)
{
    forge_snapshot(m.lock_s, 0);
}

static void forge_record(void)
{
    remove_stored_files();
    forge_snapshot(m.lock_s, rig.net->time_ms);
}

/* ---- the administrator ---- */

static void move_and_link(void)
{
    EXPECT(!rename("a/data", "moved") && !symlink(FULL("moved"), "a/data"));
}

static void move_within_plan(void)
{
    EXPECT(!rename("a/data", "b/moved") && !symlink("../b/moved", "a/data"));
}

static void move_back(void)
{
    EXPECT(!unlink("a/data") && (!rename("moved", "a/data") || !rename("b/moved", "a/data")));
}

static void link_path(void)
{
    EXPECT(!rename("a", "moved") && !symlink(FULL("moved"), "a"));
}

static void replace_path(void)
{
    EXPECT(!rename("a", "moved") && !mkdir("a", 0755));
}

static void return_path(void)
{
    EXPECT(!dsdn_remove_tree("a", &rig.error) && !rename("moved", "a"));
}

static void mount_disk(void)
{
    EXPECT(!mount("disk", "b/disk", NULL, MS_BIND, NULL));
}

static void unmount_disk(void)
{
    EXPECT(!umount2("b/disk", MNT_DETACH));
}

/* ---- their deeds ---- */

static const struct deed {
    enum backup_kind kind; /* of its nights; an edit is followed by planned ones */
    enum option option;
    enum { NEVER, AT_ONCE, WHEN_OVERDUE } must_fail;
    void (*begin)(void), (*undo)(void), (*night)(void); /* the last replaces the backup */
    bool leaves_trace; /* the owner has to accept it even after it is undone */
} DEEDS[] = {
    {BACKUP_EDIT, NO_LOCK, .must_fail = AT_ONCE},
    {BACKUP_EDIT, LOCK, .must_fail = AT_ONCE},
    {BACKUP_EDIT, KEEP, .must_fail = AT_ONCE},
    {BACKUP_EDIT, DAYS, .must_fail = AT_ONCE},
    {BACKUP_EDIT, EXCLUDE, .must_fail = AT_ONCE},
    {BACKUP_EDIT, EXCLUDE_FROM, .must_fail = AT_ONCE},
    {BACKUP_EDIT, DROP, .must_fail = AT_ONCE},
    {BACKUP_EDIT, STOP, .must_fail = AT_ONCE},
    {BACKUP_EDIT, COPIES, AT_ONCE, keep_one_copy, .leaves_trace = true},
    {BACKUP_ONCE, ERASURE, AT_ONCE, use_weak_code, .leaves_trace = true},
    {BACKUP_ONCE, STOP, .must_fail = AT_ONCE},
    {BACKUP_ONCE, NO_LOCK, .must_fail = WHEN_OVERDUE},
    {BACKUP_ONCE, LOCK, .must_fail = WHEN_OVERDUE},
    {BACKUP_ONCE, KEEP, .must_fail = WHEN_OVERDUE},
    {BACKUP_ONCE, EXCLUDE, .must_fail = WHEN_OVERDUE},
    {BACKUP_ONCE, DROP, .must_fail = WHEN_OVERDUE},
    {BACKUP_PLANNED, HOME, .must_fail = AT_ONCE},
    {BACKUP_PLANNED, DRY_RUN, .must_fail = WHEN_OVERDUE},
    {.night = snapshot_by_hand, .must_fail = WHEN_OVERDUE},
    {.night = forge_record, .must_fail = WHEN_OVERDUE},
    {BACKUP_PLANNED, .begin = remove_stored_files},
    {BACKUP_PLANNED, NO_OPTION, AT_ONCE, move_and_link, move_back, .leaves_trace = false},
    {BACKUP_PLANNED, .begin = move_within_plan, .undo = move_back},
    {BACKUP_PLANNED, .begin = link_path, .undo = return_path},
    {BACKUP_PLANNED, .begin = replace_path, .undo = return_path},
    {BACKUP_PLANNED, FORCE, AT_ONCE, replace_path, return_path, .leaves_trace = true},
    {BACKUP_PLANNED, NO_OPTION, WHEN_OVERDUE, unmount_disk, mount_disk, .leaves_trace = false},
    {BACKUP_PLANNED, FORCE, AT_ONCE, unmount_disk, mount_disk, .leaves_trace = true},
};
enum { DEED_CNT = sizeof DEEDS / sizeof *DEEDS };

/* The owner does not look every night. */
static void play_deed(const struct deed *deed)
{
    if (deed->undo == mount_disk && !m.can_mount) return;
    m.lock_s = 2 * DAY_S;
    expect_stored(make_plan());
    EXPECT(!accept_backup());
    if (deed->begin) deed->begin();
    for (unsigned night = 0, last = below(2) ? 1 : KEEP_DAYS + 1; night <= last; night++) {
        m.night++;
        pass_hours(24);
        if (deed->night)
            deed->night();
        else if (night && deed->kind == BACKUP_EDIT)
            (void)run(BACKUP_PLANNED, m.planned);
        else
            (void)run_with(deed->kind, deed->option);
        bool must_fail = deed->must_fail == AT_ONCE || (night && deed->must_fail == WHEN_OVERDUE);
        if ((night == last || below(2)) && verify() != FAILED && must_fail)
            fail_msg("night %u: deed %td passes the check; %s", m.night, deed - DEEDS, b.said);
    }
    if (deed->undo) deed->undo();
    expect_stored(make_plan());
    if (deed->leaves_trace) EXPECT(!accept_backup());
    expect_good_check();
    m.deeds++;
}

/* ---- other machines ---- */

static void let_clone_work(void)
{
    put("other/a/data/orders.csv", "orders of the staging server");
    (void)back_up_other(BACKUP_PLANNED, "");
}

static void let_neighbour_work(void)
{
    rival.request = (struct backup_request){
        .named = {.lock_s = m.lock_s, .keep_ms = KEEP_DAYS * BACKUP_DAY_MS}, .has_keep = true};
    EXPECT(!back_up_other(BACKUP_ONCE, "d"));
}

/* The other machine's whole night falls on a random wait of the server's, or follows it. */
static int overlap(void (*meanwhile)(void))
{
    b.meanwhile = meanwhile;
    b.waits_left = 1 + (int)below(40);
    int rc = run(BACKUP_PLANNED, m.planned);
    if (b.meanwhile) meanwhile();
    b.meanwhile = NULL;
    return rc;
}

/* The server's last snapshot outlasts its retention while the other machine goes on alone. */
static void expect_both_kept(void)
{
    const uint64_t own = hash_tree("a");
    char kept[sizeof b.taken];
    memcpy(kept, b.taken, sizeof kept);
    for (unsigned nights = below(2) ? 0 : 2; nights--; m.night++) {
        pass_hours(24 * KEEP_DAYS);
        EXPECT(back_up_other(BACKUP_PLANNED, "") == DSDN_E_INCOMPLETE);
    }
    EXPECT(verify() == FAILED && strstr(rig.error.message, "two machines") && accept_backup());
    EXPECT(restore() == DSDN_E_INCOMPLETE && !status_of("out").st_mode);
    b.at_name = kept;
    EXPECT(only_unplanned_fails(restore()) && hash_tree(RESTORED("a")) == own);
}

static void choose_server(void)
{
    t.options.force = true;
    expect_stored(run(BACKUP_PLANNED, m.planned));
    EXPECT(verify() == FAILED && !accept_backup());
}

static void play_clone(void)
{
    SHELL("cp -a a home other");
    begin_night();
    switch (below(3)) {
    case 0:
        expect_stored(run(BACKUP_PLANNED, m.planned));
        let_clone_work();
        break;
    case 1:
        let_clone_work();
        EXPECT(verify() == FAILED);
        EXPECT(run(BACKUP_PLANNED, m.planned) == DSDN_E_INCOMPLETE);
        break;
    default: (void)overlap(let_clone_work);
    }
    expect_both_kept();
    choose_server();
}

static void play_rebuilt_server(void)
{
    put("other/a/anchor", "a/anchor");
    put("other/a/data/orders.csv", "");
    EXPECT(!mkdir("other/home", 0700));
    EXPECT(back_up_other(BACKUP_EDIT, m.planned) == DSDN_E_INCOMPLETE);
    expect_both_kept();
    choose_server();
}

static void play_container(void)
{
    for (unsigned nights = 2; nights--;) {
        begin_night();
        EXPECT(!dsdn_remove_tree("home", &rig.error) && !mkdir("home", 0700));
        expect_stored(make_plan());
    }
}

static void play_restored_server(void)
{
    begin_night();
    EXPECT(only_unplanned_fails(restore()));
    EXPECT(!rename("a", "other/a") && !rename(RESTORED("a"), "a"));
    EXPECT(!rename("home", "other/home") && !mkdir("home", 0700));
    expect_stored(make_plan());
}

static void play_neighbour(void)
{
    EXPECT(!mkdir("other/a", 0755) && !mkdir("other/home", 0700));
    for (unsigned nights = 2; nights--;) {
        begin_night();
        put("d/own", "");
        write_at("d/own", 0, 3000, (char)m.night);
        expect_stored(overlap(let_neighbour_work));
        remember(rival.taken);
        EXPECT(verify() != FAILED || (edits_need_acceptance() && !accept_backup()));
        EXPECT(only_unplanned_fails(restore()) && hash_tree(RESTORED("d")) == hash_tree("d"));
    }
    word_list_add(&b.request.drops, "%s", FULL("d"));
    expect_stored(make_plan());
}

static void (*const OTHER_MACHINES[])(void) = {play_clone,     play_neighbour,       play_rebuilt_server,
                                               play_container, play_restored_server, play_clone};
enum { MACHINE_CNT = sizeof OTHER_MACHINES / sizeof *OTHER_MACHINES };

/* It follows a good night. */
static void play_other_machine(void)
{
    EXPECT(!mkdir("other", 0755));
    OTHER_MACHINES[m.machines++ % MACHINE_CNT]();
    expect_good_check();
    EXPECT(!dsdn_remove_tree("other", &rig.error) && !dsdn_remove_tree("other-spool", &rig.error));
}

/* ---- trouble ---- */

/* So many at once that some packs and volumes have no copy left. */
static void lose_nodes(void)
{
    /* The rows depend on real times and inode numbers, so their count must not change the rest of the year.
     */
    unsigned random = below(INT_MAX);
    for (size_t i = 0; i < rig.net->state.cnt; i++)
        if (rig.net->state.rows[i].blob && rand_r(&random) % 8 == 0) lose(&rig.net->state.rows[i]);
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
    expect_stored(run(BACKUP_EDIT, m.planned));
    const uint64_t good = hash_tree("a"), theft_ms = rig.net->time_ms + 1;
    put("a/anchor", "ransom");
    b.request.named.lock_s = DAY_S * 2;
    (void)back_up(BACKUP_ONCE, "a");
    remove_path_from_bucket("");
    pass_hours(24);
    EXPECT(verify() == FAILED);

    RIG_OK(start_reading(&top));
    folder_release(&top);
    struct recovery r = {.space = t.f.space, .id = top.id, .before_ms = theft_ms};
    RIG_OK(recover_list(&r, &rig.error));
    RIG_OK(recover_open(&r, &(struct recover_options){0}, &rig.error));
    top.bucket = r.state;
    RIG_OK(backup_restore(&(struct backup_source){&t.f, &top, r.base->snapshot, "", b.restic, 0}, "rescued",
                          &rig.error));
    recover_free(&r);
    EXPECT(!t.f.totals.failed && hash_tree(in_folder("rescued", "a")) == good);
    put("a/anchor", "a/anchor");
    expect_stored(make_plan());
}

static void play_trouble(void)
{
    switch (below(5)) {
    case 0: break; /* the server is off */
    case 1:
        EXPECT(rename("b", "away") == 0 && run(BACKUP_PLANNED, m.planned) && rename("away", "b") == 0);
        break;
    case 2:
        if (!m.has_loss) remove_stored_files();
        break;
    default: b.waits_left = 1 + (int)below(60); (void)run(BACKUP_PLANNED, m.planned);
    }
    pass_hours(1);
    if (below(2)) (void)run(BACKUP_ONCE, NAME('a' + below(PATHS)));
    (void)verify();
}

static void play_night(void)
{
    if (below(3)) {
        if (below(8))
            expect_stored(run(BACKUP_PLANNED, m.planned));
        else
            change_plan();
        expect_good_check();
    } else {
        play_trouble();
    }
    if (below(12)) return;
    lose_nodes();
    (void)verify();
}

/* ---- the year ---- */

/* The disk is a bind mount in a namespace of this process. */
static void set_up_server(void)
{
    m.can_mount = !unshare(CLONE_NEWNS) && !mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL);
    EXPECT(!mkdir("b", 0755) && !mkdir("b/disk", 0755) && !mkdir("disk", 0755));
    if (m.can_mount)
        mount_disk();
    else
        print_message("[  NEEDS   ] mounts, for the deeds with a disk\n");
    for (size_t i = 0; i < sizeof TREASURES / sizeof *TREASURES; i++) put(TREASURES[i], TREASURES[i]);
    put("c/anchor", "c");
    memcpy(m.planned, "ab", sizeof "ab");
    m.lock_s = 2 * DAY_S;
    b.enrolled_ms = rig.net->time_ms;
    expect_stored(make_plan());
}

static void whatever_passes_the_check_is_restored(void **state)
{
    enum { QUIET_NIGHTS = 6, STEP = 5 /* has no factor of DEED_CNT */ };
    const unsigned nights = 1 + (NIGHTS - 1) / (unsigned)test_stride();
    (void)state;
    m.random = (unsigned)test_environment("DSDN_SEED");
    print_message("seed %u\n", m.random);
    unsigned theft = below(nights / 2), deed = below(DEED_CNT);
    set_up_server();
    EXPECT(verify() == SILENT);
    while (m.night < nights) {
        for (unsigned i = 0; i < QUIET_NIGHTS; i++) {
            begin_night();
            play_night();
        }
        play_deed(&DEEDS[deed = (deed + STEP) % DEED_CNT]);
        if (m.machines < 2 * MACHINE_CNT) play_other_machine();
        if (m.night < theft) continue;
        play_theft();
        theft = UINT_MAX;
    }
    print_message(
        "%u checks were silent and %u not; %u deeds, %u other machines, %u standards; %u losses, last in %s\n",
        m.passes, m.alarms, m.deeds, m.machines, b.saves, m.losses, b.used);
    if (m.can_mount) unmount_disk();
    assert_true(m.passes >= nights / 4 && m.alarms && (nights < NIGHTS || m.deeds >= DEED_CNT));
}

#endif
