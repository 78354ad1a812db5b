/* verify.c: checks a bucket's index, then every copy, then the files.
 *
 * The index comes first, because the price depends on it.  But reading the copies is what starts their
 * repair, and needs no index.  So an index that damage has made unreadable is tried again afterwards, and a
 * stranger's check has only the copies.  The files come last, when the nodes have had time to repair. */
#include "apps/dsdn/verify.h"

#include "apps/dsdn/backup_keys.h"
#include "apps/dsdn/excludes.h"
#include "apps/dsdn/fixity.h"
#include "apps/dsdn/places.h"
#include "products/storage/client/buckets/bucket_health.h"
#include "products/storage/client/buckets/damage.h"
#include "products/storage/client/buckets/outdated.h"
#include "log/hash.h"
#include "log/io.h"
#include "log/private_dir.h"
#include "roles/storage/queries.h"
#include "products/storage/buckets/unshared.h"
#include "views/tokens.h"

#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#define FIXITY_FOLDER "fixity" /* in the home */

struct call {
    const struct options *options;
    char address[BUCKET_ADDRESS_CAP + FOLDER_KEY_CAP];
    const char *key;    /* within the address */
    const char *folder; /* to compare with; may be NULL */
    bool restarts;

    struct visit visit;
    uint8_t root[32]; /* of the head */
    struct bucket_usage usage;
    bool is_surveyed, has_files;
    bool is_whole_bucket;    /* all its copies are read, and not only those that some files need */
    struct dsdn_error fault; /* why the index cannot be read */
    struct folder_verify files;
    struct read_allowance allowance;
    struct check_journal journal;
    struct copy_check copies;
    char reports[AGENT_PATH_LEN];
};

static bool selects_files(const struct call *c)
{
    return *c->key || c->options->at || excludes_given(c->options);
}

/* The path of a hidden file in the home that is about this key, this bucket and these words, which may be
 * NULL. */
static int note_path(const struct call *c, const char *kind, const char *const *words, size_t cnt,
                     char path[AGENT_PATH_LEN], struct dsdn_error *error)
{
    const struct dsdn *a = c->visit.session.client;
    struct dsdn_sha256 sha;
    uint8_t hash[32];
    char hex[17], name[64];
    dsdn_sha256_init(&sha);
    dsdn_sha256_update(&sha, a->follower.genesis.hash, 32);
    dsdn_sha256_update(&sha, a->key.public_key, 32);
    dsdn_sha256_update(&sha, &c->visit.place.id, sizeof c->visit.place.id);
    for (size_t i = 0; i < cnt; i++)
        dsdn_sha256_update(&sha, words[i] ? words[i] : "", words[i] ? strlen(words[i]) + 1 : 1);
    dsdn_sha256_final(&sha, hash);
    dsdn_hex_encode(hash, 8, hex);
    (void)snprintf(name, sizeof name, FIXITY_FOLDER "/.%s-%s", kind, hex);
    int rc = client_path(c->visit.session.home, FIXITY_FOLDER, path, error);
    if (!rc) rc = dsdn_private_dir_make(path, error);
    return rc ? rc : client_path(c->visit.session.home, name, path, error);
}

/* ---- the index ---- */

static void print_usage(const struct call *c)
{
    const struct bucket_usage *u = &c->usage;
    const uint64_t packs = u->head.packs + u->snapshot.packs + u->history.packs;
    char root[65];
    struct dsdn_text *t = answer_details();
    dsdn_hex_encode(u->root, 32, root);
    say_line(spoken("root:        %s"), root);
    say_line(spoken("checked:     %s, %s and %s"), SPOKEN_COUNTED(u->commits, "commit", "commits"),
             SPOKEN_COUNTED(u->snapshots, "snapshot", "snapshots"), SPOKEN_COUNTED(packs, "pack", "packs"));
    if (c->visit.place.foreign && !folder_is_public(&c->visit.place))
        say_line("%s",
                 spoken("             of those that were made while the bucket was shared with this key"));
    client_describe_name(t, "name", c->visit.place.name);
    dsdn_text_member_hex(t, "root", u->root, 32);
    dsdn_text_member_u64(t, "generation", u->generation);
    dsdn_text_member_u64(t, "commits", u->commits);
    dsdn_text_member_u64(t, "snapshots", u->snapshots);
    dsdn_text_member_u64(t, "packs", packs);
    dsdn_text_member_u64(t, "packs_missing", u->missing);
    dsdn_text_member_u64(t, "packs_short_of_copies", u->weak);
    if (u->volumes)
        say_line(spoken("volumes:     %llu, of which %llu lack copies or pieces"),
                 (unsigned long long)u->volumes, (unsigned long long)u->weak_volumes);
    dsdn_text_member_u64(t, "volumes", u->volumes);
    dsdn_text_member_u64(t, "volumes_incomplete", u->weak_volumes);
}

static int survey(struct call *c, typeof(client_bucket_survey) *run, struct dsdn_error *error)
{
    struct visit *v = &c->visit;
    v->folders.host.rewind = NULL; /* only the head knows the history */
    folder_release(&v->place);
    int rc = visit_resolve_to_read(v, c->address, 0, error);
    if (!rc) rc = run(v->space, v->place.bucket, &c->usage, error);
    if (rc) return rc;
    if (!c->usage.commits)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the bucket is not in the log yet; run `dsdn bucket flush`");
    c->is_surveyed = true;
    print_usage(c);
    return DSDN_OK;
}

static int check_packs_exist(const struct bucket_usage *u, struct dsdn_error *error)
{
    if (!u->missing) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_TRUNCATED,
                     "the log lacks %" PRIu64 " of the packs that the bucket needs, such as %016" PRIx64,
                     u->missing, u->first_missing);
}

static int check_packs_whole(const struct bucket_usage *u, struct dsdn_error *error)
{
    if (!u->weak) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "%" PRIu64 " of the packs have too few live copies, such as %016" PRIx64, u->weak,
                     u->first_weak);
}

static int verify_index(struct call *c, struct dsdn_error *error)
{
    struct dsdn_error damage = DSDN_ERROR_INIT;
    int rc = survey(c, client_bucket_verify, error);
    if (!rc) {
        client_describe_bool(answer_details(), "sampled", true);
        agent_info(
            c->visit.session.client, "%s",
            spoken("of the data, each node proved only one block as a sample; --read-data reads every copy"));
        rc = check_packs_exist(&c->usage, error);
    }
    if (!rc) rc = check_packs_whole(&c->usage, error);
    if (c->visit.space && client_damage_check(c->visit.space, &damage) && !rc)
        rc = client_fail(error, &damage);
    return rc;
}

/* A backup keeps a folder under its full path.  If the bucket has that, it is the place to compare with. */
static int prefer_full_path(struct call *c, struct dsdn_error *error)
{
    struct visit *v = &c->visit;
    struct folder_place inner = {.bucket = NULL};
    char path[PATH_MAX], address[2 * PATH_MAX];
    const size_t len = strlen(c->address);
    if (*v->place.key || !realpath(c->folder, path) || strlen(path) >= FOLDER_KEY_CAP - 1) return DSDN_OK;
    (void)snprintf(address, sizeof address, "%.*s%s", (int)len - (c->address[len - 1] == '/'), c->address,
                   path);
    const int rc = folder_resolve(&v->folders, address, FOLDER_PREFIX, &inner, error);
    const bool found = !rc && inner.exists;
    folder_release(found ? &v->place : &inner);
    if (found) v->place = inner;
    return rc;
}

/* It reads a commit, and thereby leaves out the writes in the spool. */
static int list_files(struct call *c, struct dsdn_error *error)
{
    struct visit *v = &c->visit;
    if (!c->options->at) v->moment = (struct client_moment){.kind = MOMENT_TIME, .number = UINT64_MAX};
    v->folders.host.rewind = visit_rewind;
    folder_verify_close(&c->files);
    folder_release(&v->place);
    int rc = folder_resolve(&v->folders, c->address, c->folder ? FOLDER_PREFIX : 0, &v->place, error);
    if (!rc) rc = folder_check_exists(&v->place, error);
    if (!rc && c->folder) rc = prefer_full_path(c, error);
    if (!rc) rc = folder_verify_open(&c->files, &v->folders, &v->place, c->folder, error);
    c->has_files = !rc;
    return rc;
}

/* To a former reader, a deleted bucket looks like one that was never shared.  The home remembers the
 * difference, so that an auditor's regular check does not become a stranger's, and pass. */
static int note_reader(const struct call *c, struct dsdn_error *error)
{
    char path[AGENT_PATH_LEN];
    if (!c->visit.place.foreign || folder_is_public(&c->visit.place)) return DSDN_OK;
    const int rc = note_path(c, "shared", NULL, 0, path, error);
    return rc || access(path, F_OK) == 0 ? rc : dsdn_io_write_file(&dsdn_io_system, path, "", 0, error);
}

static int admit_stranger(const struct call *c, struct dsdn_error *error)
{
    char path[AGENT_PATH_LEN];
    const int rc = note_path(c, "shared", NULL, 0, path, error);
    if (rc) return rc;
    if (access(path, F_OK) == 0)
        return dsdn_fail(
            error, DSDN_E_NOT_FOUND,
            "the bucket was deleted, or is no longer shared with this key; to check only the copies that are left, remove %.250s",
            path);
    agent_warn(
        c->visit.session.client, "%s",
        spoken(
            "warning: the bucket is not shared with this key, so only its copies are checked, and not its index or files"));
    return DSDN_OK;
}

/* It fails only if the check cannot go on, and leaves any other failure in c->fault. */
static int read_index(struct call *c, struct dsdn_error *error)
{
    struct visit *v = &c->visit;
    c->fault = (struct dsdn_error)DSDN_ERROR_INIT;
    int rc = c->is_surveyed ? DSDN_OK : survey(c, client_bucket_survey, error);
    if (!rc) rc = list_files(c, error);
    if (!rc) return note_reader(c, error);
    if (!v->space || v->folders.stopped || rc == DSDN_E_INTERRUPTED) return rc;
    if (rc == DSDN_E_NOT_FOUND && !c->is_surveyed && !c->folder && !selects_files(c) &&
        space_finds_unshared(v->space->space, &v->place.id))
        return admit_stranger(c, error);
    if (rc == DSDN_E_NOT_FOUND || rc == DSDN_E_USAGE || !client_space_damage(v->space)->cnt) return rc;
    c->fault = *error;
    return DSDN_OK;
}

/* ---- the plan ---- */

/* A folder that cannot take the report is refused before anything is paid for. */
static int prepare_reports(struct call *c, struct dsdn_error *error)
{
    const char *output = c->options->output;
    if (!output) return client_path(c->visit.session.home, FIXITY_FOLDER, c->reports, error);
    if (snprintf(c->reports, sizeof c->reports, "%s", output) >= (int)sizeof c->reports / 2)
        return dsdn_fail(error, DSDN_E_USAGE, "the path of the folder for the report is too long");
    const int rc = dsdn_private_dirs_make(output, error);
    if (rc || (is_folder(output) && access(output, W_OK) == 0)) return rc;
    return dsdn_fail(error, DSDN_E_USAGE, "-o %.200s is not a folder that the report can be written to",
                     output);
}

/* Checks of other parts or states of a bucket have journals of their own. */
static int open_journal(struct call *c, struct dsdn_error *error)
{
    const char *const words[] = {c->key, c->options->at, c->folder,
                                 excludes_given(c->options) ? "excludes" : NULL};
    char path[AGENT_PATH_LEN];
    const int rc = note_path(c, "unfinished", words, sizeof words / sizeof *words, path, error);
    return rc ? rc : client_check_journal_open(&c->journal, path, c->restarts, clock_time(), error);
}

static int list_needed_chunks(struct call *c, struct dsdn_error *error)
{
    struct visit *v = &c->visit;
    struct bucket_needs *needs = bucket_needs_new(v->place.bucket);
    if (!needs) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a list of packs");
    int rc = folder_verify_needs(&c->files, needs, error);
    if (!rc) rc = client_chunks_of_needs(v->space, &v->place.id, needs, &c->copies.chunks, error);
    bucket_needs_free(needs);
    return rc;
}

static int plan_copies(struct call *c, struct dsdn_error *error)
{
    struct visit *v = &c->visit;
    const struct dsdn_state *s = session_state(&v->session);
    const uint32_t head = dsdn_query_object(s, v->place.id.owner, v->place.id.head);
    if (head == DSDN_NO_ROW) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the log no longer has the bucket");
    memcpy(c->root, c->is_surveyed ? c->usage.root : dsdn_object_at(s, head)->manifest, 32);
    c->copies = (struct copy_check){.space = v->space,
                                    .journal = &c->journal,
                                    .allowance = &c->allowance,
                                    .progress = v->folders.host.progress,
                                    .self = v,
                                    .head_ms = dsdn_object_at(s, head)->declared_ms};
    /* If the log lacks packs, the files are still read, so that those which are lost get named. */
    c->is_whole_bucket = !c->has_files || c->usage.missing || !(selects_files(c) || *v->place.key);
    int rc = c->is_whole_bucket ? client_copy_check_list(v->space, &v->place.id, &c->copies.chunks, error)
                                : list_needed_chunks(c, error);
    if (!rc && !c->copies.chunks.cnt)
        rc = dsdn_fail(error, DSDN_E_INCOMPLETE, "the log has no stored data of the bucket");
    return rc ? rc : client_copy_check_plan(&c->copies, error);
}

static struct check_record record_of(const struct folder_fixity *file)
{
    struct check_record record = {.time_ms = file->read_ms, .kind = CHECK_FILE};
    memcpy(record.key, file->identity, 32);
    memcpy(record.value, file->sha256, 32);
    return record;
}

/* Takes the hashes of earlier runs, and counts the other files. */
static void plan_files(struct call *c, uint64_t *cnt, uint64_t *bytes)
{
    *cnt = *bytes = c->visit.folders.total = 0;
    for (size_t i = 0; c->has_files && i < c->files.cnt; i++) {
        struct folder_fixity *file = &c->files.files[i];
        const struct check_record like = record_of(file),
                                  *found = client_check_journal_find(&c->journal, &like);
        if (found) {
            memcpy(file->sha256, found->value, 32);
            file->read_ms = found->time_ms;
            continue;
        }
        ++*cnt;
        *bytes += file->stored_bytes;
        c->visit.folders.total += file->size;
    }
}

/* Returns the bytes to read. */
static uint64_t print_price(struct call *c, uint64_t copies, uint64_t copy_bytes)
{
    const struct read_allowance *allowance = &c->allowance;
    char tokens[2][CLI_TOKENS_LEN];
    uint64_t files, file_bytes;
    plan_files(c, &files, &file_bytes);
    const uint64_t price = client_read_allowance_price(allowance, copy_bytes + file_bytes);
    say_line(spoken("to read:     %llu bytes in %s, and %llu bytes in %s"), (unsigned long long)copy_bytes,
             SPOKEN_COUNTED(copies, "copy", "copies"), (unsigned long long)file_bytes,
             SPOKEN_COUNTED(files, "file", "files"));
    if (allowance->pays)
        say_line(spoken("price:       about %s tokens with fees; %s are left of this month's read budget"),
                 cli_tokens_text(price, tokens[0]), cli_tokens_text(allowance->left, tokens[1]));
    else if (allowance->price)
        say_line("%s", spoken("price:       0 tokens, at the nodes' free rate"));
    else
        say_line("%s", spoken("price:       0 tokens, because reads are free on this network"));
    (void)fflush(stdout);
    return copy_bytes + file_bytes;
}

static int plan(struct call *c, struct dsdn_error *error)
{
    char date[REPORT_DATE_LEN];
    int rc = c->options->dry_run ? DSDN_OK : prepare_reports(c, error);
    if (!rc) rc = open_journal(c, error);
    if (!rc) rc = plan_copies(c, error);
    if (rc) return rc;
    c->allowance = client_read_allowance_of(c->visit.session.client);
    if (c->journal.earlier_cnt)
        say_line(spoken("resumed:     the check that began on %s; --restart begins anew"),
                 report_date(spoken, c->journal.begun_ms, date));
    const uint64_t bytes = print_price(c, c->copies.due_copies, c->copies.due_bytes);
    struct dsdn_text *t = answer_details();
    client_describe_bool(t, "sampled", false);
    client_describe_bool(t, "resumed", c->journal.earlier_cnt != 0);
    dsdn_text_member_u64(t, "begun_ms", c->journal.begun_ms);
    dsdn_text_member_u64(t, "bytes_to_read", bytes);
    dsdn_text_member_decimal(t, "price", client_read_allowance_price(&c->allowance, bytes));
    return DSDN_OK;
}

/* ---- reading ---- */

static int read_file(struct call *c, struct folder_fixity *file, struct dsdn_error *error)
{
    int rc = client_read_allowance_take(&c->allowance, file->stored_bytes, error);
    if (!rc) rc = folder_verify_read(&c->files, file, error);
    if (rc || file->failure) return rc;
    file->read_ms = clock_time();
    const struct check_record record = record_of(file);
    return client_check_journal_add(&c->journal, &record, error);
}

static int read_files(struct call *c, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (size_t i = 0; !rc && i < c->files.cnt; i++) {
        struct folder_fixity *file = &c->files.files[i];
        if (!file->read_ms) rc = read_file(c, file, error);
        if (!rc && file->read_ms) rc = folder_verify_compare(&c->files, file, error);
    }
    return rc;
}

static int read_all(struct call *c, struct dsdn_error *error)
{
    int rc = client_copy_check_read(&c->copies, error);
    if (!rc) rc = client_copy_check_gather(&c->copies, error);
    if (!rc) rc = client_copy_check_await_repair(&c->copies, error);
    if (!rc && c->fault.code) {
        rc = read_index(c, error);
        if (!rc && c->has_files) (void)print_price(c, 0, 0);
    }
    return rc || !c->has_files ? rc : read_files(c, error);
}

/* ---- the results ---- */

static void print_node(const struct copy_tally *tally)
{
    const uint64_t damaged = tally->by_verdict[COPY_DAMAGED], missing = tally->by_verdict[COPY_MISSING],
                   unread = tally->by_verdict[COPY_UNREAD];
    char id[17];
    struct dsdn_text *t = answer_item("nodes");
    client_describe_id(t, "node", tally->node);
    fixity_describe_tally(t, tally);
    dsdn_hex_encode(tally->node, 8, id);
    if (damaged)
        say_line(spoken("damaged:     %s on node %s, which says that it has repaired %llu"),
                 SPOKEN_COUNTED(damaged, "copy", "copies"), id, (unsigned long long)tally->repaired);
    if (missing && dsdn_zero32(tally->node))
        say_line(spoken("missing:     %s that no node has yet"), SPOKEN_COUNTED(missing, "copy", "copies"));
    else if (missing)
        say_line(spoken("missing:     %s of node %s, by the log"), SPOKEN_COUNTED(missing, "copy", "copies"),
                 id);
    if (unread) say_line(spoken("not read:    %s on node %s"), SPOKEN_COUNTED(unread, "copy", "copies"), id);
}

static void print_copies(const struct call *c, bool is_finished)
{
    struct copy_tally tally = client_copy_check_tally(&c->copies);
    struct dsdn_text *t = answer_details();
    say_line(is_finished
                 ? spoken("intact:      %llu of %s; every byte of those was read, %llu in all")
                 : spoken("so far:      %llu of %s intact; every byte of those was read, %llu in all"),
             (unsigned long long)tally.by_verdict[COPY_INTACT], SPOKEN_COUNTED(tally.cnt, "copy", "copies"),
             (unsigned long long)tally.intact_bytes);
    client_describe_bool(t, "finished", is_finished);
    dsdn_text_key(t, "copies");
    dsdn_text_open(t, '{');
    fixity_describe_tally(t, &tally);
    dsdn_text_close(t, '}');
    answer_list("nodes");
    for (size_t next = 0; client_copy_check_next_node(&c->copies, &next, &tally);) print_node(&tally);
}

static void print_files(const struct call *c)
{
    uint64_t files = 0, bytes = 0;
    for (size_t i = 0; i < c->files.cnt; i++) {
        const struct folder_fixity *file = &c->files.files[i];
        if (!file->read_ms || file->failure) continue;
        files++;
        bytes += file->size;
    }
    say_line(spoken("read:        %llu bytes in %s from the nodes"), (unsigned long long)bytes,
             SPOKEN_COUNTED(files, "file", "files"));
    dsdn_text_member_u64(answer_details(), "files_read", files);
    dsdn_text_member_u64(answer_details(), "bytes_read", bytes);
    dsdn_text_member_u64(answer_details(), "files_failed", c->visit.folders.totals.failed);
}

static int check_outdated(struct call *c, struct dsdn_error *error)
{
    struct visit *v = &c->visit;
    if (c->options->at) return DSDN_OK;
    return client_outdated_check_bucket(v->space, v->place.bucket, v->place.id.owner, "check", getenv, error);
}

/* The gravest comes first. */
static int judge(const struct call *c, struct dsdn_error *error)
{
    const struct copy_tally all = client_copy_check_tally(&c->copies);
    const uint64_t failed = c->visit.folders.totals.failed, damaged = all.by_verdict[COPY_DAMAGED];
    const char *hope =
        all.repaired < damaged ? "; nodes are still repairing copies, so check again later" : "";
    if (c->fault.code)
        return dsdn_fail(error, c->fault.code == DSDN_E_IO ? DSDN_E_INCOMPLETE : c->fault.code,
                         "the index cannot be read%s: %s", hope, c->fault.message);
    const int rc = check_packs_exist(&c->usage, error);
    if (rc) return rc;
    if (failed)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "%" PRIu64 " of the files cannot be restored%s, as reported above%s", failed,
                         c->folder ? " as the folder has them" : "", hope);
    if (damaged)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "damage was found in %s, of which the nodes say that they have repaired %" PRIu64
                         "; check again to confirm the repair",
                         COUNTED(damaged, "copy", "copies"), all.repaired);
    if (all.by_verdict[COPY_INTACT] < all.cnt)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "%" PRIu64
                         " of the copies are missing or could not be read; `dsdn status` shows their nodes",
                         all.cnt - all.by_verdict[COPY_INTACT]);
    if (!all.cnt)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the bucket's data was deleted during the check");
    return check_packs_whole(&c->usage, error);
}

static int write_report(struct call *c, const struct dsdn_error *verdict, struct dsdn_error *error)
{
    struct visit *v = &c->visit;
    struct space_status state = {.generation = 0};
    struct fixity_paths paths;
    if (c->has_files) space_status(v->space->space, v->place.bucket, &state);
    const struct fixity_report report = {.genesis = v->session.client->follower.genesis.hash,
                                         .place = &v->place,
                                         .root = c->root,
                                         .commit = state.generation,
                                         .begun_ms = c->journal.begun_ms,
                                         .ended_ms = clock_time(),
                                         .failure = verdict->code ? verdict->message : NULL,
                                         .copies = &c->copies,
                                         .is_whole_bucket = c->is_whole_bucket,
                                         .files = c->has_files ? &c->files : NULL};
    const int rc = fixity_write(&report, c->reports, &paths, error);
    if (rc) return rc;
    say_line(spoken("report:      %s"), paths.report);
    if (*paths.checksums) say_line(spoken("checksums:   %s"), paths.checksums);
    client_describe_name(answer_details(), "report", paths.report);
    client_describe_name(answer_details(), "checksums", *paths.checksums ? paths.checksums : NULL);
    return DSDN_OK;
}

static int verify_data(struct call *c, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = read_index(c, error);
    if (!rc) rc = plan(c, error);
    if (!rc && c->options->dry_run && (rc = client_damage_check(c->visit.space, error)) == DSDN_OK)
        agent_info(c->visit.session.client, "%s", spoken("dry run: no copy was checked"));
    if (rc || c->options->dry_run) return rc;
    rc = read_all(c, error);
    if (client_copy_check_gather(&c->copies, &why) && !rc) rc = client_fail(error, &why);
    session_clear_line(&c->visit.session);
    print_copies(c, !rc);
    if (c->has_files) print_files(c);
    if (!rc) {
        if (!judge(c, &why)) (void)check_outdated(c, &why);
        rc = write_report(c, &why, error);
    }
    if (!rc) rc = client_check_journal_end(&c->journal, error);
    (void)fflush(stdout);
    if (!rc) return why.code ? client_fail(error, &why) : DSDN_OK;
    agent_warn(c->visit.session.client, "%s",
               spoken("the check is not finished; the same command resumes it"));
    return rc;
}

/* ---- the command ---- */

int command_bucket_verify(const struct options *o, bool restarts, const struct cli_arguments *arguments,
                          struct dsdn_error *error)
{
    struct call c = {
        .options = o, .restarts = restarts, .folder = arguments->cnt == 3 ? arguments->items[2] : NULL};
    struct folder_address parsed;
    if (arguments->cnt < 2 || arguments->cnt > 3)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "usage: dsdn bucket verify NAME[/PREFIX] [--read-data | FOLDER]");
    const char *bucket = arguments->items[1];
    (void)snprintf(c.address, sizeof c.address, "%s%s", folder_is_address(bucket) ? "" : FOLDER_SCHEME,
                   bucket);
    int rc = folder_address_parse(c.address, &parsed, error);
    if (rc) return rc;
    c.key = parsed.key;
    const bool reads = c.folder || o->read_data || o->at || excludes_given(o);
    if (!reads && *c.key)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "`bucket verify` needs the name of a whole bucket, or --read-data");
    if (!reads && (o->output || o->dry_run || restarts))
        return dsdn_fail(error, DSDN_E_USAGE, "-o, --dry-run and --restart go with --read-data or a FOLDER");
    if (o->dry_run && (o->output || restarts))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--dry-run changes nothing, so it takes neither -o nor --restart");
    if (o->output && (!*o->output || strcmp(o->output, "-") == 0 || folder_is_address(o->output)))
        return dsdn_fail(error, DSDN_E_USAGE, "-o must name a local folder for the report");
    rc = visit_open_as(&c.visit, o, (struct client_space_options){.nodes_only = true}, error);
    if (!rc) rc = reads ? verify_data(&c, error) : verify_index(&c, error);
    if (!rc && !reads) rc = check_outdated(&c, error);
    folder_verify_close(&c.files);
    client_copy_check_free(&c.copies);
    client_check_journal_close(&c.journal);
    return visit_close(&c.visit, rc);
}
