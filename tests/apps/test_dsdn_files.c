/* link: --wrap=dsdn_put_file --wrap=client_names_resolve --wrap=client_names_find --wrap=dsdn_get_file
   --wrap=dsdn_stat_file --wrap=dsdn_list_files --wrap=client_delete_file --wrap=dsdn_get_status
   --wrap=client_space_open --wrap=client_space_tidy --wrap=client_space_close --wrap=folder_resolve
   --wrap=folder_send --wrap=folder_receive --wrap=folder_get --wrap=folder_remove --wrap=folder_move
   --wrap=folder_list --wrap=folder_finish --wrap=clock_ticks --wrap=clock_time --wrap=clock_sleep
   --wrap=dsdn_engine_apply --wrap=follower_open --wrap=follower_close --wrap=follower_catch_up
   --wrap=follower_turn --wrap=follower_state --wrap=dsdn_follow_status --wrap=dsdn_follow_sync
   --wrap=dsdn_follow_store --wrap=client_outage_open --wrap=client_outage_turn
   --wrap=client_outage_report --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll
   --wrap=submission_end
   --wrap=client_files_each --wrap=bucket_settings --wrap=bucket_id --wrap=folder_release
   --wrap=folder_is_public --wrap=folder_share --wrap=client_quote_placement --wrap=client_space_quote
   --wrap=client_space_wait --wrap=client_space_turn --wrap=client_space_fund
   --wrap=client_space_flush --wrap=client_bucket_rewind --wrap=isatty --wrap=client_rent_loss_pending
   --wrap=client_trail_add_subject --wrap=client_rescue_find --wrap=client_rescue_open
   --wrap=client_rescue_close */
/* The command line of dsdn: files and folders (docs/man/dsdn.1). */
#include "tests/apps/dsdn_rig.h"

#include "products/storage/client/files/names.h"
#include "products/storage/client/files/files.h"
#include "products/storage/client/buckets/bucket_recover.h"
#include "products/storage/client/buckets/space_quote.h"
#include "client/money/rent.h"

INSTEAD(int, dsdn_put_file, (struct dsdn * a, const struct dsdn_put_options *o, uint8_t object[32], ERROR))
{
    (void)a;
    TRACE("put %s name=%s type=%s public=%d copies=%u days=%u cipher=%s code=%zu+%zu", or_dash(o->path),
          or_dash(o->name), or_dash(o->type), o->is_public, o->copies, o->days, or_dash(o->cipher),
          o->erasure_data, o->erasure_parity);
    for (size_t i = 0; i < o->reader_cnt; i++) TRACE("reader %s", who(o->readers + 32 * i));
    char tail[4] = "";
    if (o->read && o->size && !o->read(o->self, o->size - 3, tail, 3)) TRACE("ends with (%s)", tail);
    memset(object, 0x11, 32);
    if (scripted("STORED") && !agent_begin(a, AGENT_READS, why)) memcpy(object, file.id, 32);
    return scripted_result(why);
}

INSTEAD(int, client_names_resolve,
        (struct dsdn * a, const uint8_t *owner, const char *text, uint8_t object[32], ERROR))
{
    (void)a, (void)why;
    TRACE("resolve %s of %s", text, who(owner));
    memset(object, scripted("LETTERS") ? 0xab : 0x11, 32);
    if (scripted("STORED")) memcpy(object, file.id, 32);
    return DSDN_OK;
}

INSTEAD(int, client_names_find,
        (struct dsdn * a, const uint8_t *owner, const char *text, uint8_t object[32], uint32_t *row, ERROR))
{
    (void)a, (void)text, (void)why;
    memcpy(object, file.id, 32);
    *row = dsdn_query_object(rig_state(), owner, object);
    return DSDN_OK;
}

INSTEAD(int, dsdn_get_file,
        (struct dsdn * a, const struct dsdn_get_options *o, struct dsdn_file_info *info, ERROR))
{
    (void)a;
    TRACE("get of %s to (%s) replace=%d from=%d len=%d", who(o->owner), or_dash(o->path), o->replace,
          (int)o->offset, (int)o->len);
    if (o->write) (void)o->write(o->self, "content\n", 8);
    if (o->write && scripted("LARGE"))
        TRACE("written=%d", !o->write(o->self, (const uint8_t[1 << 16]){0}, 1 << 16));
    (void)snprintf(info->name, sizeof info->name, "fetched");
    return scripted_result(why);
}

INSTEAD(int, dsdn_stat_file,
        (struct dsdn * a, const char *name, const uint8_t *owner, struct dsdn_file_info *info, ERROR))
{
    (void)a, (void)name, (void)owner;
    *info = (struct dsdn_file_info){.name = "stored", .object = {0xcd}, .is_public = scripted("PUBLIC")};
    return scripted_result(why);
}

INSTEAD(int, dsdn_list_files, (struct dsdn * a, const uint8_t *owner, dsdn_entry_fn *each, void *self, ERROR))
{
    (void)owner;
    TRACE("timeout=%d", (int)a->timeout_ms);
    each(self, &(struct dsdn_entry){.name = "here", .size = 1, .declared_ms = 2000});
    each(self, &(struct dsdn_entry){.name = "half", .state = DSDN_ENTRY_UNFINISHED});
    each(self, &(struct dsdn_entry){.name = "lost", .state = DSDN_ENTRY_EXPIRED});
    each(self, &(struct dsdn_entry){.size = 77, .state = DSDN_ENTRY_OTHER});
    return scripted_result(why);
}

INSTEAD(int, client_delete_file, (struct dsdn * a, const struct dsdn_delete_options *o, bool dry_run, ERROR))
{
    (void)a;
    TRACE("%s all=%d dry=%d", o->file, o->all_versions, dry_run);
    if (getenv("FAILS"))
        o->ambiguous(o->self, &(struct dsdn_entry){.name = "v", .state = DSDN_ENTRY_UNFINISHED});
    o->deleted(o->self, (const uint8_t[32]){0});
    return scripted_result(why);
}

INSTEAD(int, dsdn_get_status,
        (struct dsdn * a, const struct dsdn_status_options *o, struct dsdn_file_status *status, ERROR))
{
    (void)a;
    TRACE("of %s verify=%d", who(o->owner), o->verify);
    *status = (struct dsdn_file_status){.wanted = 3,
                                        .copies = scripted("COPIES"),
                                        .zones = 4,
                                        .operators = 5,
                                        .challenged = 7,
                                        .passed = 6,
                                        .verified = scripted("SAMPLED") ? scripted("SAMPLED") : 3,
                                        .unreachable = scripted("AWAY"),
                                        .repairing = scripted("REPAIRING"),
                                        .deleted = scripted("DELETED"),
                                        .erasure_data = scripted("DATA"),
                                        .erasure_parity = 2};
    if (o->each) o->each(o->self, &(struct dsdn_copy){.chunk = 8, .node = {0xab}, .zone = "z"});
    if (scripted("UNKNOWN")) status->wanted = 0;
    return scripted_result(why);
}

INSTEAD(int, client_space_open,
        (struct dsdn * a, const struct client_space_options *o, struct client_space **space, ERROR))
{
    static struct client_space opened;
    TRACE("space=%u writes=%d days=%u", o->number, o->writes, o->days);
    opened.options = *o;
    opened.client = a;
    *space = &opened;
    return scripted_result(why);
}

INSTEAD(void, client_space_tidy, (struct client_space * s))
{
    (void)s;
    TRACE("%s", "tidy");
}

INSTEAD(void, client_space_close, (struct client_space * s))
{
    (void)s;
    TRACE("%s", "close");
}

/* The bucket is dsdn://abc. */
INSTEAD(int, folder_resolve,
        (struct folders * f, const char *address, unsigned flags, struct folder_place *place, ERROR))
{
    (void)why;
    const struct folder_options *o = &f->options;
    const char *key = strchr(address + strlen("dsdn://"), '/');
    TRACE("%s prefix=%d new=%d", address, !!(flags & FOLDER_PREFIX), !!(flags & FOLDER_NEW));
    TRACE("dry=%d deletes=%d checksum=%d replaces=%d type=%s excludes=%u rewinds=%d", o->dry_run, o->deletes,
          o->checksum, o->replaces, or_dash(o->type), o->exclude_cnt, f->host.rewind != NULL);
    *place = (struct folder_place){.name = "abc",
                                   .is_folder = flags & FOLDER_PREFIX || !key || key[strlen(key) - 1] == '/',
                                   .exists = !scripted("MISSING"),
                                   .foreign = scripted("FOREIGN")};
    (void)snprintf(place->key, sizeof place->key, "%s", key ? key + 1 : "");
    if (scripted("EXISTS")) place->bucket = (struct bucket *)place;
    f->totals = (struct folder_totals){.copied = scripted("COPIED"),
                                       .bytes = 9,
                                       .updated = 2,
                                       .deleted = 3,
                                       .unchanged = 4,
                                       .moved = scripted("MOVED"),
                                       .conflicts = scripted("CONFLICTS"),
                                       .failed = scripted("FAILED")};
    return DSDN_OK;
}

INSTEAD(int, folder_send,
        (struct folders * f, const struct folder_source *sources, uint32_t cnt, struct folder_place *place,
         const struct folder_bucket *b, ERROR))
{
    (void)f, (void)place, (void)why;
    for (uint32_t i = 0; i < cnt; i++) TRACE("send %s as (%s)", or_dash(sources[i].path), sources[i].name);
    TRACE("exclusive=%d copies=%d sets_copies=%d sets_cipher=%d", b->exclusive, b->settings.copies,
          !!(b->which & BUCKET_SET_COPIES), !!(b->which & BUCKET_SET_ENC));
    return DSDN_OK;
}

INSTEAD(int, folder_receive, (struct folders * f, const struct folder_place *place, const char *path, ERROR))
{
    (void)place;
    TRACE("receive (%s)", path);
    f->totals.unchanged += scripted("EXPIRED");
    return scripted("REWIND") ? f->host.rewind(f->host.self, NULL, why) : DSDN_OK;
}

INSTEAD(void, client_rescue_close, (struct rescue * r))
{
    (void)r;
}

INSTEAD(int, client_rescue_find, (struct rescue * r, const char *name, ERROR))
{
    (void)r, (void)name, (void)why;
    return DSDN_OK;
}

INSTEAD(int, client_rescue_open, (struct rescue * r, const struct recover_options *options, ERROR))
{
    static struct found_seal seal;
    (void)options, (void)why;
    r->recovery.newest = &seal;
    r->recovery.expired_cnt = scripted("EXPIRED");
    return DSDN_OK;
}

INSTEAD(int, folder_get,
        (struct folders * f, const struct folder_place *place, uint64_t offset, uint64_t len,
         const char *path, int fd, ERROR))
{
    (void)f, (void)place, (void)fd, (void)why;
    TRACE("fetch (%s) from=%d len=%d", or_dash(path), (int)offset, (int)len);
    return DSDN_OK;
}

INSTEAD(int, folder_remove, (struct folders * f, const struct folder_place *place, ERROR))
{
    (void)f, (void)why;
    TRACE("remove %s", place->key);
    return DSDN_OK;
}

INSTEAD(int, folder_move,
        (struct folders * f, const struct folder_place *from, const struct folder_place *to, ERROR))
{
    (void)why;
    for (enum folder_action action = FOLDER_DELETE; scripted("EVENTS") && action <= FOLDER_WARNING; action++)
        f->host.event(f->host.self,
                      &(struct folder_event){action, "n", action == FOLDER_DELETE ? NULL : "d", 0});
    TRACE("move %s to %s", from->key, to->key);
    return DSDN_OK;
}

INSTEAD(int, folder_list,
        (struct folders * f, const struct folder_place *place, bool recursive, folder_list_fn *each,
         void *self, ERROR))
{
    (void)f, (void)place;
    TRACE("recursive=%d", recursive);
    (void)each(self, &(struct folder_file){.name = "", .size = 404}, NULL, why);
    (void)each(
        self,
        &(struct folder_file){.name = "r", .time = {.tv_sec = 61}, .mode = S_IFREG | 0400, .has_mode = true},
        &(struct bucket_entry){.key.len = 0}, why);
    (void)each(self, &(struct folder_file){.name = "sub/", .mode = S_IFDIR}, NULL, why);
    return each(self, &(struct folder_file){.name = "x", .size = 5, .mode = S_IFLNK | 0651, .has_mode = true},
                NULL, why);
}

#define SPACE_STEP(name)                                                                                     \
    INSTEAD(int, client_space_##name, (struct client_space * s, ERROR))                                      \
    {                                                                                                        \
        return dsdn_fail(why, DSDN_E_IO, #name " in space %u", s->options.number);                           \
    }
SPACE_STEP(wait)
SPACE_STEP(turn)
SPACE_STEP(flush)

INSTEAD(int, client_space_fund, (struct client_space * s, const struct space_need *need, ERROR))
{
    (void)s;
    return dsdn_fail(why, DSDN_E_IO, "bytes=%d files=%d copies=%d", (int)need->bytes, (int)need->files,
                     need->copies);
}

INSTEAD(int, client_bucket_rewind,
        (struct client_space * s, const struct client_moment *moment, struct bucket **bucket, ERROR))
{
    (void)moment, (void)bucket;
    return dsdn_fail(why, DSDN_E_IO, "rewind in space %u", s->options.number);
}

static int call_host(const struct folder_host *h, struct dsdn_error *why)
{
    if (scripted("WAIT")) return h->wait(h->self, why);
    if (scripted("TURN")) return h->turn(h->self, why);
    if (scripted("FLUSH")) return h->flush(h->self, why);
    return scripted("FUND") ? h->fund(h->self, 7, 8, &(struct bucket_settings){.copies = 9}, why) : DSDN_OK;
}

INSTEAD(int, folder_finish, (struct folders * f, ERROR))
{
    TRACE("%s", "finish");
    f->sending = scripted("SENDING");
    if (scripted("DONE")) f->host.progress(f->host.self, scripted("DONE"), scripted("TOTAL"));
    if (scripted("EMPTY")) f->totals = (struct folder_totals){.copied = 0};
    return call_host(&f->host, why);
}

static void uploads_get_their_options(void **unused)
{
    static const struct command_line lines[] = {
        {"upload a", 0,
         "put a name=- type=- public=0 copies=0 days=0 cipher=- code=0+0|1{64} a|data is deleted on 1970-04-11"},
        {"upload a --name n --type t --copies 2 --days 9 --cipher aes --reader CAROL --reader DAVE", 0,
         "name=n type=t public=0 copies=2 days=9 cipher=aes|reader CAROL\nreader DAVE"},
        {"upload a --public --erasure 2+1", 0, "public=1 copies=0|code=2+1"},
        {"upload a --public --reader CAROL", 1, "--reader has no"},
        {"upload a --erasure 2+1 --copies 2", 1, "--copies has no"},
        {"upload a -n", 0, "upload a|!put"},
        {"upload a -n --json", 0, "\"dry_run\":true|\"id\":null,\"name\":\"a\",\"size\":7,\"public\":false"},
        {"upload - --name n", 0, "put - name=n"},
        {"put a", 0, "put a|!1{64}"},
        {"FAILS=INCOMPLETE upload a key", 6, "!put key|!1{64}"},
        {"upload a --reader x", 1, "--reader"},
        {"upload a --public --encrypt", 1, "contradict"},
        {"upload -", 1, "needs --name"},
        {"upload - a", 1, "together with files"},
        {"upload a key --name n", 1, "--name is for one"},
        {"upload a d/a", 1, "the same name"},
        {"upload a missing", 2, "!put"},
        {"upload a --exclude x", 1, "--exclude is for"},
        {"upload dsdn://abc", 1, "in front of the address"},
        {"estimate --file a --copies 2 --days 200 --json", 0,
         "\"size\":7,\"chunks\":1|\"copies\":2,\"zones\":1,\"nodes\":3|\"days\":200,\"rent\":\"34560000\""},
        {"estimate a --days 1", 0,
         "786432 bytes for rent|for 1 day; 0.26109600 to pay now|0.00060000 tokens; the balance|3 copies, in 1 zone"},
        {"estimate a --copies 4", 6, "--copies 3 would succeed"},
        {"estimate a --erasure 2+2", 6, "needs 4 nodes"},
        {"estimate", 1, "name one file"},
        {"estimate a --file a", 1, "name one file"},
        {"estimate a b", 1, "is not a program"},
        {"estimate a --measure", 1, "needs a program"},
        {"STDIN=a upload - --name n --json", 0, "ends with (n b)|\"size\":7"},
        {"STDIN=d upload - --name n", 2, "reading standard input|!put"},
        {"STDIN=d upload - --name n -n", 0, "upload n"},
        {"upload - --name n --home none", 2, "creating a copy of standard input in none"},
        {"upload a --encrypt", 0, "public=0"},
        {"upload -n a key network genesis.json", 0, "!one by one"},
        {"upload -n a key network genesis.json @BOB", 0, "one by one"},
        {"upload -nq a key network genesis.json @BOB", 0, "!one by one"},
        {"DAYS_LATER=95 upload a", 0, "!in all, but"},
        {"estimate a --erasure 2+1", 0, "2 pieces, in 1 zone|!copies, in"},
    };
    (void)unused;
    RUN_LINES(lines, rig.home.text);
}

static void downloads_choose_their_path(void **unused)
{
    static const struct command_line lines[] = {
        {"get x", 0, "get of BOB to (x) replace=0 from=0 len=-1"},
        {"download x -o y --force --from 2 --bytes 3 --owner CAROL", 0,
         "resolve x of CAROL|get of CAROL to (y) replace=1 from=2 len=3"},
        {"get x -o d", 0, "to (d/)"},
        {"get x -o -", 0, "to (-)|content"},
        {"get x -o /dev/null", 0, "to (/dev/null)|!content"},
        {"FULL=1 get x -o -", 2, "standard output"},
        {"get -", 0, "to (./-)"},
        {"get 1{7}", 0, "to (./)"},
        {"LETTERS=1 get ABABABAB", 0, "to (./)"},
        {"get 1{6}", 0, "to (1{6})"},
        {"get 1{7} --owner CAROL", 1, "needs -o FILE"},
        {"get x -o - --json", 1, "cannot both go"},
        {"get x -o /dev/null --json", 1, "must be a regular file"},
        {"get x -n", 0, "download stored|!get of"},
        {"FAILS=EXISTS get x", 2, "use --force"},
        {"get x --at s", 1, "--at is for buckets"},
        {"get x --exclude y", 1, "--exclude is for"},
        {"share x", 0, "the file is private"},
        {"PUBLIC=1 share x", 0, "!private"},
        {"share x CAROL", 1, "a bucket is written"},
        {"get 1{7} --owner CAROL -o a", 0, "to (a)"},
        {"get 2{7} --owner CAROL", 0, "to (2{7})"},
        {"get x -n -o /dev/null", 0, "download stored"},
        {"get dsdn://586{62}/1{64} -o y", 0, "resolve 1{64} of other|to (y)"},
        {"get dsdn://586{62}/1{64}/k", 0, "fetch (k)"},
        {"get dsdn://586{62}/1{64} --owner CAROL", 1, "--owner is for single"},
        {"FAILS=IO share x", 2, "!dsdn://"},
    };
    (void)unused;
    RUN_LINES(lines, rig.home.text);
}

static void files_are_listed_checked_and_deleted(void **unused)
{
    static const struct command_line lines[] = {
        {"list", 0,
         "timeout=600000|1 here\n|half  (not stored yet|!lost|!77|also shows buckets|also shows expired"},
        {"list -l", 0, "1 1970-01-01T00:00:02Z current here|0 - unfinished|!lost"},
        {"list --all", 0, "77|!lost"},
        {"list --all -l", 0, "expired lost|!also shows expired"},
        {"LOG_FAILS=IO list", 6, "cached names only"},
        {"LOG_FAILS=INCOMPLETE list --json", 6, "\"cached\":true"},
        {"EXPIRED=2 bucket recover abc --before now -o back", 6, "receive (back)|no longer have 2 versions"},
        {"LOG_FAILS=IO list --all", 2, "!cached"},
        {"LOG_FAILS=ROOT list", 3, "!cached"},
        {"list -r", 1, "-r needs an address"},
        {"list --at s", 1, "--at needs an address"},
        {"rm x --all", 0, "x all=1 dry=0|deleted"},
        {"delete x -n", 0, "x all=0 dry=1|delete 0{64}|!deleted"},
        {"delete x -r", 1, "need an address"},
        {"delete x --exclude y", 1, "need an address"},
        {"COPIES=3 status x --min-days 100", 0,
         "of BOB verify=0|3 of 3 copies, 4 zones\n|held by 5 operators"},
        {"COPIES=2 status x --min-days 101", 6, "2 of 3 copies|no further copy|--min-days 101"},
        {"AWAY=1 FAILS=INCOMPLETE status x --owner CAROL", 6, "of CAROL|do not respond"},
        {"REPAIRING=1 status x", 0, "more are being made"},
        {"DELETED=1 status x", 0, "deleted by its owner|!held by"},
        {"DATA=8 COPIES=2 status x", 0, "code 8+2, 4 zones: 1 more"},
        {"DATA=8 status x", 0, "too few pieces"},
        {"SAMPLED=1 FAILS=PROOF verify x --owner CAROL", 3,
         "of CAROL verify=1|6 of 7 chunk replicas passed a sample|1 of 3 copies"},
        {"SAMPLED=2 verify x", 6, "the log lacks some of its copies"},
        {"SAMPLED=1 FAILS=INCOMPLETE DATA=8 verify x", 6, "6 of 7 pieces|0 more"},
        {"FAILS=IO verify x", 2, "!passed"},
        {"verify x --min-days 101", 6, "--min-days 101"},
        {"list --key @CAROL", 0, "!also shows buckets"},
        {"LOG_FAILS=IO list -l", 6, "ab0{62} 4 - unknown kept\n|begun  (not stored|!66"},
        {"LOG_FAILS=IO list --json", 6, "\"state\":\"unknown\"|\"state\":\"unfinished\""},
        {"FAILS=USAGE rm x --json", 1, "unfinished v  (not stored|\"versions\":[{"},
        {"status x", 0, "operators\n  chunk 8|node ab0{14}  zone z|!zone z\n0 of"},
        {"status x --json", 0, "\"replicas\":[{|\"copies_wanted\":3"},
        {"UNKNOWN=1 FAILS=INCOMPLETE verify x", 6, "!passed"},
    };
    (void)unused;
    RUN_LINES(lines, rig.home.text);
}

static void folders_get_their_options(void **unused)
{
    static const struct command_line lines[] = {
        {"upload d --name abc --space 2 --days 9 --copies 5 --type t --exclude x", 0,
         "space=2 writes=1 days=9|dsdn://abc prefix=1 new=1|type=t excludes=1|send d as ()|exclusive=1 "
         "copies=5 sets_copies=1 sets_cipher=0|new private bucket|finish|tidy|close"},
        {"upload a d/ dsdn://abc/k --cipher aes", 0,
         "prefix=1|send a as (a)|send d/ as (d)|exclusive=0 copies=3 sets_copies=0 sets_cipher=1"},
        {"upload a d/. dsdn://abc --public", 0, "as (d)|new public bucket"},
        {"upload a dsdn://abc/k", 0, "prefix=0|send a as ()"},
        {"upload - dsdn://abc --name n", 0, "send - as (n)"},
        {"upload - dsdn://abc", 1, "needs a key"},
        {"upload a dsdn://abc/k --name n", 1, "leave out --name"},
        {"upload d --erasure 2+1 --copies 2", 1, "--copies has no effect"},
        {"upload a dsdn://abc/a --reader CAROL", 1, "leave out the dsdn:// address"},
        {"upload d --reader CAROL", 1, "--reader is for single"},
        {"sync d dsdn://abc --delete -n", 0,
         "writes=0|dry=1 deletes=1 checksum=0|!finish|2 with a new time or mode, 3 deleted, 4 unchanged (dry "
         "run"},
        {"sync dsdn://abc/k e --checksum --at s", 0,
         "writes=0|prefix=1 new=0|deletes=0 checksum=1 replaces=1|rewinds=1|receive (e)"},
        {"FAILED=1 sync d dsdn://abc", 6, "finish"},
        {"CONFLICTS=1 sync d dsdn://abc", 0, "another writer changed 1 file"},
        {"sync d e", 1, "between a local folder and"},
        {"sync a dsdn://abc", 1, "not a folder"},
        {"sync e dsdn://abc", 2, "opening e"},
        {"sync d dsdn://abc --at s", 1, "--at is for downloads"},
        {"sync dsdn://abc d --public", 1, "are for uploads"},
        {"sync dsdn://abc d --copies 1", 1, "are for uploads"},
        {"sync dsdn://abc d --cipher aes", 1, "are for uploads"},
        {"sync dsdn://abc d --days 1", 1, "are for uploads"},
        {"get dsdn://abc", 0, "writes=0|replaces=0|rewinds=0|receive (abc)"},
        {"FOREIGN=1 get dsdn://abc/k/l/ --force", 0, "replaces=1|receive (l)"},
        {"FOREIGN=1 get dsdn://abc", 1, "needs -o DIR"},
        {"MISSING=1 get dsdn://abc/k", 2, "!fetch"},
        {"get dsdn://abc/k/l -o d --from 2 --bytes 3", 0, "fetch (d/l) from=2 len=3"},
        {"get dsdn://abc/k -o -", 0, "fetch (-)|!unchanged"},
        {"get dsdn://abc/../", 1, "cannot be a file's name"},
        {"get dsdn://abc/k --exclude x", 1, "this is one file"},
        {"get dsdn://abc --from 1", 1, "this is a folder"},
        {"get dsdn://abc --bytes 1", 1, "this is a folder"},
        {"get dsdn://abc -o -", 1, "this is a folder"},
        {"get dsdn://abc --owner CAROL", 1, "--owner is for single"},
        {"ls dsdn://abc", 0, "writes=0|recursive=0|- sub/\n5 x"},
        {"ls dsdn://abc -lr", 0, "recursive=1|d?{9}|lrw-r-x--x"},
        {"ls dsdn://abc --all", 1, "--all is for"},
        {"MISSING=1 ls dsdn://abc/k", 2, "!recursive"},
        {"rm dsdn://abc/k/", 1, "is a folder|!remove"},
        {"rm dsdn://abc/k/ -r", 0, "writes=1|remove k/|finish"},
        {"rm dsdn://abc/k --all", 1, "--all is for"},
        {"MOVED=1 mv dsdn://abc/k dsdn://abc/l", 0, "writes=1|move k to l|1 moved"},
        {"MOVED=1 CONFLICTS=1 mv dsdn://abc/k dsdn://abc/l", 6, "were not moved"},
        {"mv dsdn://abc/k l", 1, "two addresses"},
        {"upload store", 0, "bucket: dsdn://abc|dsdn://store prefix=1|!not a valid"},
        {"upload d --name A_b", 0, "not a valid bucket name|dsdn://a-b prefix=1"},
        {"upload - dsdn://abc/k", 0, "send - as ()"},
        {"get dsdn://abc/k -o - -n", 0, "dry run"},
        {"FOREIGN=1 get dsdn://abc -o e", 0, "receive (e)"},
        {"get dsdn://abc/./", 1, "cannot be a file"},
        {"rm dsdn://abc/k", 0, "remove k"},
        {"MISSING=1 rm dsdn://abc/k/", 0, "remove k/"},
        {"mv k dsdn://abc/l", 1, "two addresses"},
        {"COPIED=2 sync d dsdn://abc", 0, "2 files copied (9 B), 2 with"},
        {"EVENTS=1 mv dsdn://abc/k dsdn://abc/l -n", 0,
         "delete n\nmove n -> d\n2 with|failed: n: d\nwarning: n: d"},
        {"EVENTS=1 mv dsdn://abc/k dsdn://abc/l", 0, "!delete n"},
        {"EVENTS=1 mv dsdn://abc/k dsdn://abc/l --json", 0, "\"actions\":[{\"action\":\"delete\""},
    };
    (void)unused;
    RUN_LINES(lines, rig.home.text);
}

static void only_commands_that_write_lock_the_space(void **unused)
{
    static const struct command_line lines[] = {
        {"FAILS=IO bucket flush", 2, "writes=1"},
        {"FAILS=IO bucket set abc --keep 0", 2, "writes=1"},
        {"FAILS=IO bucket share abc CAROL", 2, "writes=1"},
        {"FAILS=IO bucket unshare abc CAROL", 2, "writes=1"},
        {"FAILS=IO bucket take-over abc", 2, "writes=1"},
        {"FAILS=IO bucket release abc", 2, "writes=1"},
        {"FAILS=IO bucket delete abc", 2, "writes=1"},
        {"FAILS=IO bucket withdraw all", 2, "writes=1"},
        {"FAILS=IO bucket compact abc", 2, "writes=1"},
        {"FAILS=IO bucket purge abc", 2, "writes=1"},
        {"FAILS=IO bucket snapshot create abc s", 2, "writes=1"},
        {"FAILS=IO bucket snapshot delete abc s", 2, "writes=1"},
        {"FAILS=IO share dsdn://abc CAROL", 2, "writes=1"},
        {"FAILS=IO car import a dsdn://abc", 2, "writes=1"},
        {"FAILS=IO bucket list", 2, "writes=0"},
        {"FAILS=IO bucket status", 2, "writes=0"},
        {"FAILS=IO bucket fund 1", 2, "writes=0"},
        {"FAILS=IO bucket history abc", 2, "writes=0"},
        {"FAILS=IO bucket verify abc", 2, "writes=0"},
        {"FAILS=IO bucket snapshot list abc", 2, "writes=0"},
        {"FAILS=IO share dsdn://abc", 2, "writes=0"},
        {"FAILS=IO bucket create dsdn://abc/ --space 2 --days 9", 2, "space=2 writes=1 days=9"},
        {"FAILS=IO car export dsdn://abc --space 2", 2, "space=2 writes=0"},
        {"FAILS=IO s3 init --space 2", 0, "space=2 writes=0|was not funded"},
        {"bucket create abc --keep 1", 1, "--keep needs"},
        {"bucket set abc", 1, "usage"},
        {"bucket set abc --copies 1 --public", 1, "cannot be changed"},
        {"bucket list abc", 1, "usage"},
        {"bucket share abc", 1, "usage"},
        {"bucket share abc x", 1, "the reader"},
        {"bucket fund all", 1, "not a number of tokens"},
        {"bucket purge abc/k", 1, "a whole bucket"},
        {"bucket snapshot create abc", 1, "usage"},
        {"car import dsdn://abc", 1, "usage"},
        {"car export dsdn://abc --json", 1, "cannot both go"},
    };
    (void)unused;
    RUN_LINES(lines, rig.home.text);
}

INSTEAD(int, client_files_each,
        (const char *home, bool (*each)(void *, const struct file_entry *), void *self, ERROR))
{
    (void)home, (void)why;
    static const struct file_entry cached[] = {{.name = FILES_NOT_A_FILE, .size = 66},
                                               {.object = {0xab}, .name = "kept", .size = 4, .stored = true},
                                               {.name = "begun"}};
    for (size_t i = 0; i < 3; i++)
        if (!each(self, &cached[i])) break;
    return DSDN_OK;
}

INSTEAD(const struct bucket_settings *, bucket_settings, (const struct bucket *b))
{
    (void)b;
    static struct bucket_settings settings;
    settings.reader_cnt = scripted("READERS") != 0;
    return &settings;
}

INSTEAD(const struct bucket_id *, bucket_id, (const struct bucket *b))
{
    (void)b;
    static const struct bucket_id id;
    return &id;
}

INSTEAD(void, folder_release, (struct folder_place * place))
{
    (void)place;
}

INSTEAD(bool, folder_is_public, (const struct folder_place *place))
{
    (void)place;
    return scripted("PUBLIC");
}

INSTEAD(int, folder_share,
        (struct folders * f, const struct folder_place *place, const uint8_t reader[32], ERROR))
{
    (void)f, (void)place, (void)why;
    TRACE("shared with %s", who(reader));
    return DSDN_OK;
}

static void links_need_readers_and_local_links_are_not_followed(void **unused)
{
    static const struct command_line lines[] = {
        {"EXISTS=1 share dsdn://abc", 1, "has no readers|!finish"},
        {"EXISTS=1 READERS=1 share dsdn://abc CAROL", 0, "shared with CAROL\nfinish|dsdn://0{64}/0{64}\n"},
        {"EXISTS=1 PUBLIC=1 share dsdn://abc/k --json", 0, "0{64}/k\",\"public\":true|!shared"},
        {"EXISTS=1 PUBLIC=1 sync d dsdn://abc --public", 0, "localhost:45850/|!new public"},
        {"EXISTS=1 PUBLIC=1 sync d dsdn://abc --public --gateway https://sites.test", 0, "the site is at https://|sites.test/|localhost:45850/"},
        {"EXISTS=1 PUBLIC=1 sync d dsdn://abc --public --gateway sites", 0, "localhost:45850/|the gateway's URL must"},
        {"EXISTS=1 PUBLIC=1 sync d dsdn://abc --public -n", 0, "!localhost"},
        {"EXISTS=1 PUBLIC=1 sync d dsdn://abc --json", 0, "\"url\":\"http://|!\"id\":null"},
        {"EXISTS=1 sync d dsdn://abc --json", 0, "\"url\":null"},
        {"get dsdn://abc/link/", 1, "is a link"},
        {"get dsdn://abc -o link", 0, "receive (link)"},
        {"get dsdn://abc/d/", 0, "receive (d)"},
    };
    (void)unused;
    assert_int_equal(symlink("d", sub(&rig.home, "link").text), 0);
    RUN_LINES(lines, rig.home.text);
}

INSTEAD(int, client_quote_placement,
        (const struct dsdn *a, const struct dsdn_put_options *put, struct quote_placement *p, ERROR))
{
    int rc = __real_client_quote_placement(a, put, p, why);
    if (getenv("ROOM")) p->free_bytes = scripted("ROOM");
    if (!p->free_bytes) p->copies = 0;
    return rc;
}

INSTEAD(int, client_space_quote,
        (const struct client_space *s, uint64_t bytes, uint64_t files, struct dsdn_put_options *put,
         struct quote *q, ERROR))
{
    (void)s, (void)bytes, (void)files, (void)why;
    put->copies = 2;
    *q = (struct quote){.size = 7,
                        .stored = 10,
                        .cost = 11,
                        .pay = scripted("DUE"),
                        .spendable = 13,
                        .days = 14,
                        .chunks = 15,
                        .paid = 10,
                        .rented = scripted("RENTED"),
                        .fee = scripted("FEE")};
    return DSDN_OK;
}

static void an_estimate_of_a_folder_needs_room_for_all_copies(void **unused)
{
    static const struct command_line lines[] = {
        {"ROOM=20 estimate d", 0, "writes=0|folder       7 bytes|none on this network|!already paid"},
        {"ROOM=19 RENTED=1 estimate d", 6, "not have enough free space|already paid|the balance is|!counted"},
        {"ROOM=0 FEE=3 estimate d", 6, "no node can take|0.00000003 tokens; the balance"},
    };
    (void)unused;
    RUN_LINES(lines, rig.home.text);
}

static void folders_work_through_their_space(void **unused)
{
    static const struct command_line lines[] = {
        {"WAIT=1 sync d dsdn://abc --space 2", 2, "wait in space 2"},
        {"TURN=1 sync d dsdn://abc --space 2", 2, "turn in space 2"},
        {"FLUSH=1 sync d dsdn://abc --space 2", 2, "flush in space 2"},
        {"FUND=1 sync d dsdn://abc", 2, "bytes=7 files=8 copies=9"},
        {"REWIND=1 sync dsdn://abc d --at s", 2, "rewind in space 0"},
        {"ls dsdn://abc -l", 0, "-r-{8} {12}0 1970-01-01T00:01:01Z r|!404"},
    };
    (void)unused;
    RUN_LINES(lines, rig.home.text);
}

/* Progress is shown on a terminal. */
INSTEAD(int, isatty, (int fd))
{
    return fd == STDERR_FILENO && scripted("DONE");
}

INSTEAD(bool, client_rent_loss_pending, (const struct dsdn *a, const uint8_t owner[32]))
{
    return scripted("LOST") || __real_client_rent_loss_pending(a, owner);
}

static void results_name_their_file_and_progress(void **unused)
{
    static const struct command_line lines[] = {
        {"STORED=1 put a --json", 0, "\"chunks\":[{\"sha256\":\"|\"table\":\"object\""},
        {"STORED=1 get x --json", 0, "\"action\":\"download\"|\"name\":\"fetched\"|\"table\":\"object\""},
        {"upload a --public --json", 0,
         "\"action\":\"upload\",\"id\":\"1{64}\",\"name\":\"a\",\"size\":7,\"public\":true|!\"table\":"
         "\"object\""},
        {"upload a --key @CAROL", 0, "!in all, but"},
        {"upload store ./store", 0, "send ./store as ()"},
        {"upload a d/a dsdn://abc", 0, "send d/a as (a)|!localhost"},
        {"get x -o d", 0, "fetched"},
        {"get x", 0, "!fetched"},
        {"get x --output=", 1, "!get of"},
        {"FULL=1 LARGE=1 get x -o -", 2, "written=0|writing standard output"},
        {"get dsdn://586{62}/4453444e484541440{48}", 0, "space=0|!resolve"},
        {"share x", 0, "dsdn://<BOB>/cd0{62}"},
        {"PUBLIC=1 share x --json", 0, "\"link\":\"dsdn://<BOB>/cd0{62}\",\"public\":true"},
        {"rm x --json", 0, "\"action\":\"delete\",\"id\"|\"name\":\"x\""},
        {"list --json", 0, "\"name\":\"here\"|!\"lost\""},
        {"list --timeout 5", 0, "timeout=5000"},
        {"LOST=1 list -l", 0, "expired lost"},
        {"LOST=1 list", 0, "!lost"},
        {"ls dsdn://abc --json", 0, "\"entries\":[{"},
        {"UNKNOWN=1 FAILS=IO status x --json", 2, "!copies_wanted"},
        {"status x --json", 0, "\"type\":\"file\"|!challenged"},
        {"verify x --json", 0, "\"copies_wanted\":3|challenged"},
        {"DONE=3 sync d dsdn://abc", 0, "\033[K3 B\r\033[K2 with"},
        {"DONE=3 TOTAL=4 SENDING=1 sync d dsdn://abc", 0, "75%|3 B of 4 B"},
        {"DONE=4 TOTAL=4 sync d dsdn://abc", 0, "\033[K4 B of 4 B"},
        {"DONE=4 TOTAL=4 SENDING=1 sync d dsdn://abc", 0, "\033[Ksent 4 B; waiting for the log"},
        {"EMPTY=1 sync d dsdn://abc", 0, "no files"},
        {"sync d dsdn://abc --json", 0,
         "\"buckets\":[{\"name\":\"abc\",\"id\":null|\"unchanged\":4|\"actions\":[]"},
        {"RENTED=1 DUE=12 FEE=3 ROOM=99 estimate d --json", 0,
         "\"size\":7,\"chunks\":15,\"sent_bytes\":10,\"stored_bytes\":20,\"copies\":2|\"free_bytes\":\"99\","
         "\"days\":14,\"rent\":\"11\",\"rent_due\":\"12\",\"fee\":\"3\",\"needed\":\"15\",\"balance\":\"13\""},
        {"RENTED=1 DUE=12 FEE=3 ROOM=99 estimate d", 0,
         "10 bytes in 15 chunks|20 bytes: 2 copies|99 bytes free on 3 nodes|0.00000011 tokens for 14 days; "
         "0.00000015 to pay now|0.00000003 tokens; the balance is 0.00000013"},
    };
    (void)unused;
    RUN_WITH_KEYS(lines);
    const struct dsdn_row_chunk *chunk = dsdn_chunk_at(rig_state(), dsdn_chunk_find(rig_state(), file.key));
    assert_true(line_holds(&(struct command_line){"STORED=1 put a", 0, hex_of(dsdn_chunk_content(chunk), 64)},
                           rig.home.text));
}

int __wrap_main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(uploads_get_their_options),
        cmocka_unit_test(downloads_choose_their_path),
        cmocka_unit_test(files_are_listed_checked_and_deleted),
        cmocka_unit_test(folders_get_their_options),
        cmocka_unit_test(only_commands_that_write_lock_the_space),
        cmocka_unit_test(links_need_readers_and_local_links_are_not_followed),
        cmocka_unit_test(folders_work_through_their_space),
        cmocka_unit_test(results_name_their_file_and_progress),
        cmocka_unit_test(an_estimate_of_a_folder_needs_room_for_all_copies),
    };
    return cmocka_run_group_tests(tests, open_home, rig_end);
}
