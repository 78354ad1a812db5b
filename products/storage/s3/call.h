/* call.h: one S3 request, and what its operations share.  Private to this folder. */
#ifndef DSDN_STORAGE_S3_CALL_H
#define DSDN_STORAGE_S3_CALL_H

#include "products/storage/s3/encryption.h"
#include "products/storage/s3/permission.h"
#include "products/storage/s3/task.h"
#include "products/storage/s3/versioning.h"
#include "products/storage/formats/s3/body.h"
#include "products/storage/formats/s3/dates.h"
#include "products/storage/formats/s3/form.h"
#include "products/storage/formats/s3/xml.h"

#define OWNER_NAME     "dsdn"
#define OBJECT_PUT_MAX (UINT64_C(5) << 30) /* of one PUT or part */
enum { PAGE_MAX = 1000, PARTS_MAX = 10000, PART_MIN = 5 << 20, UPLOAD_ID_LEN = 32, OBJECT_TAGS_MAX = 10, OPERATIONS_MAX = 96 };

/* Attributes that are not HTTP headers. */
#define ATTRIBUTE_ALGORITHM ":checksum-algorithm" /* "CRC32" */
#define ATTRIBUTE_CHECKSUM  ":checksum"           /* as in the header */
#define ATTRIBUTE_TYPE      ":checksum-type"      /* of a multipart upload: "COMPOSITE" or "FULL_OBJECT" */
#define ATTRIBUTE_TAGS      ":tags"               /* as in x-amz-tagging */
#define ATTRIBUTE_UPLOAD    ":upload"             /* the ID of the multipart upload that made the object */
#define ATTRIBUTE_ENCRYPTION ":encryption"        /* "AES256", if the upload asked for it */

/* The internal keys of multipart uploads begin with these (docs/formats/s3-entries.md). */
#define UPLOAD_KEYS "\377uk"
#define PART_KEYS   "\377up"
enum { PART_KEY_LEN = 3 + UPLOAD_ID_LEN + 2 };

enum target { ON_SERVICE, ON_BUCKET, ON_OBJECT };

enum body_use {
    BODY_NONE,
    BODY_XML,      /* up to 64 KiB; `start` finds it decoded and checked in task.body */
    BODY_LIST,     /* likewise, up to S3_XML_MAX */
    BODY_COMPLETE, /* a list; the request's checksum is that of the object */
    BODY_OBJECT,   /* `start` runs before it is received */
};

struct operation {
    const char *name, *method;
    enum target target;
    const char *subresource; /* the parameter that selects it, or NULL */
    enum s3_action action;
    task_step *start;
    enum body_use body;
    /* What it handles besides, as lists for name_listed.  An element is PARENT/NAME, or /NAME below the root, with + if it may repeat. */
    const char *params, *headers, *elements;
    bool copies;         /* x-amz-copy-source selects it */
    bool without_bucket; /* `start` runs without c->bucket */
    enum s3_code absent; /* for op_absent */
};

struct s3_api {
    struct tasks tasks;
    struct s3_key_cache key_cache;
    struct rules_cache rules;
    struct anonymous_load anonymous;
    uint64_t next_id, counts[OPERATIONS_MAX];
};

/* Attributes of a new entry.  The strings belong to others. */
struct attributes {
    struct bucket_attribute *items;
    uint32_t cnt, cap;
    bool failed;
};

/* Everything here is freed with the call. */
struct call {
    struct task task;
    struct s3_api *api;
    struct s3_request *request;
    const struct operation *operation;
    struct s3_caller caller;
    bool authenticated;
    struct call_permission permission;
    struct call_encryption encryption;
    struct s3_form *form; /* of an upload by POST */
    bool ignores; /* the answer has x-dsdn-ignored */
    bool varies;  /* ... and Vary */
    struct s3_body body;
    struct s3_failure failure;
    char id[17];

    struct bucket *bucket, *source;
    uint64_t created_ms; /* of the bucket when it was opened */
    struct bucket_entry *entry, *upload, *original;
    struct bucket_cursor *cursor;
    struct version_cursor *versions;
    struct s3_xml *document;
    struct dsdn_text out, tags, prefixes;
    void *memory; /* the operation's own */

    /* of a read or a copy */
    uint64_t offset, len;
    const struct bucket_extent *extent; /* that partNumber selects */
    bool partial;

    /* of the entry that is written */
    task_step *received;
    struct call_version version;
    struct attributes attributes;
    char *encoding;
    struct s3_hasher hasher;
    struct s3_checksum checksum;
    char checksum_text[S3_CHECKSUM_TEXT_CAP], etag[BUCKET_ETAG_CAP], upload_id[UPLOAD_ID_LEN + 1];
    bool composite;
    uint16_t part;
    uint64_t time_ms;
};

static inline struct call *call_of(struct task *task)
{
    return (struct call *)task;
}

static inline bool call_reads(const struct call *c)
{
    return !strcmp(c->request->method, "GET") || !strcmp(c->request->method, "HEAD");
}

/* A key that is put together. */
struct raw_key {
    size_t len;
    uint8_t bytes[BUCKET_RAW_KEY_MAX];
};

static inline struct dsdn_view raw_key_view(const struct raw_key *key)
{
    return (struct dsdn_view){key->bytes, key->len};
}

static inline bool key_begins(struct dsdn_view key, struct dsdn_view prefix)
{
    return key.len >= prefix.len && (!prefix.len || !memcmp(key.bytes, prefix.bytes, prefix.len));
}

/* Functions that return an int return what a step returns, unless they say otherwise. */

/* ---- route.c ---- */

extern const struct operation s3_operations[]; /* a NULL name ends it */
extern const char s3_common_headers[];         /* that every operation handles */
int call_route(struct call *c);

/* ---- screen.c ---- */

/* `list` is NULL, or names with spaces or commas between them.  One that ends in * is a prefix. */
bool name_listed(const char *list, const char *name);
/* The same in any case, as for the value of --tolerate. */
bool name_listed_any_case(const char *tolerated, const char *name);
/* These name a header, parameter or element in x-dsdn-ignored.  call_ignore does so only for a request's first, and returns DSDN_OK. */
void answer_ignored(struct dsdn_request *r, const char *name);
int call_ignore(struct call *c, const char *name);
/* call_decline refuses the request because of the header or element `name`, unless the operator tolerates that. */
int call_decline(struct call *c, enum s3_code code, const char *name, const char *why);
int call_check_params(struct call *c);
int call_check_headers(struct call *c);
int call_check_elements(struct call *c, const struct s3_xml *parent);

/* ---- api.c, post.c ---- */

/* call_admit takes a request whose caller and operation are known to the start of that. */
int call_admit(struct call *c);
/* call_answer_form ends the PutObject that a POST form stands for. */
int call_answer_form(struct call *c);

/* ---- call.c ---- */

extern const struct task_protocol s3_protocol;
int call_refuse(struct call *c, enum s3_code code);
#define CALL_REFUSE(c, ...) (s3_fail_with(&(c)->failure, __VA_ARGS__), TASK_REFUSED)
int call_no_memory(struct call *c);

int call_open(struct call *c, const char *name, struct bucket **bucket);
/* call_find replaces *entry, with NULL if the bucket has no such key. */
int call_find(struct call *c, struct bucket *bucket, struct dsdn_view key, struct bucket_entry **entry);
/* call_found takes the result of a lookup.  NOT_FOUND is no failure, unless the bucket has been deleted. */
int call_found(struct call *c, struct bucket *bucket, int rc);
/* call_seek and call_next list c->bucket into c->entry, which is NULL after the last key that begins with `prefix`.  With
 * c->versions they list its versions. */
int call_seek(struct call *c, struct dsdn_view key);
int call_next(struct call *c, struct dsdn_view prefix);
/* call_write is task_write on c->bucket. */
int call_write(struct call *c, const struct bucket_change *changes, uint32_t cnt, task_step *then);
/* call_edit is task_edit on c->bucket. */
int call_edit(struct call *c, struct version_edit *edits, uint32_t cnt, task_step *then);
/* The time of a write: the clock's, but never earlier than the log's, by which lifecycle rules count. */
uint64_t call_time_ms(const struct call *c);
/* A setting is a text that the bucket keeps under a name.  *value is NULL if there is none, and otherwise points into c->entry. */
int call_get_setting(struct call *c, struct bucket *bucket, const char *name, const char **value);
struct raw_key setting_key(const char *name);
/* `value` NULL deletes it. */
int call_put_setting(struct call *c, const char *name, const char *value, task_step *then);
enum { SETTINGS_MAX = 4 }; /* of one write */
int call_put_settings(struct call *c, const struct dsdn_pair *settings, uint32_t cnt, task_step *then);

/* call_parse sets c->document from the body. */
int call_parse(struct call *c, const char *root);
/* call_flag reads a child that is true or false.  A missing one is false. */
int call_flag(struct call *c, const struct s3_xml *parent, const char *name, bool *flag);
bool parse_number(const char *text, uint64_t *number);
/* call_number reads `text`, the value of the parameter or header `name`.  NULL leaves *number as it is. */
int call_number(struct call *c, const char *name, const char *text, uint64_t *number);
/* raw_key_add cuts what does not fit. */
void raw_key_add(struct raw_key *key, const void *bytes, size_t len);

void call_header(struct call *c, const char *name, const char *value);
void call_header_number(struct call *c, const char *name, uint64_t value);
void call_header_etag(struct call *c, const char *etag);
/* call_write_url appends the URL of the request's object. */
void call_write_url(const struct call *c, struct dsdn_text *url);
/* call_xml_owner writes an element with the owner's ID and name. */
void call_xml_owner(struct call *c, struct dsdn_text *out, const char *element);
/* call_send_xml closes the root of c->out and answers with it. */
int call_send_xml(struct call *c, const char *root);
task_step answer_200, answer_204;

/* ---- attributes.c ---- */

/* attributes_set replaces or adds one; `value` NULL removes it. */
void attributes_set(struct attributes *a, const char *name, const char *value);
void attributes_copy(struct attributes *a, const struct bucket_entry *entry);
/* call_take_headers adds the request's headers that an object keeps to c->attributes. */
int call_take_headers(struct call *c);
/* call_give_headers adds an object's to the answer.  `all` false: only those of a 304. */
void call_give_headers(struct call *c, const struct bucket_entry *entry, bool all);
/* call_set_checksum puts c->checksum into c->attributes and c->checksum_text.  `parts` is 0 unless it is composite. */
void call_set_checksum(struct call *c, unsigned parts);
/* call_algorithm reads x-amz-checksum-algorithm, if it is there. */
int call_algorithm(struct call *c, enum s3_algorithm *algorithm);

enum s3_algorithm entry_algorithm(const struct bucket_entry *entry);
/* entry_checksum gives S3_NO_CHECKSUM if there is no valid one, and returns `parts`. */
unsigned entry_checksum(const struct bucket_entry *entry, struct s3_checksum *checksum);
static inline const char *checksum_type(bool composite)
{
    return composite ? "COMPOSITE" : "FULL_OBJECT";
}
/* Both do nothing for S3_NO_CHECKSUM. */
void xml_checksum(struct dsdn_text *out, const struct s3_checksum *checksum, unsigned parts);
void call_header_checksum(struct call *c, const struct s3_checksum *checksum, unsigned parts);

/* The note of a part's extent.  It has no room for SHA-512, which only the part's own entry keeps. */
bool note_holds(enum s3_algorithm algorithm);
struct dsdn_view note_write(const uint8_t md5[16], const struct s3_checksum *checksum, uint8_t out[BUCKET_NOTE_MAX]);
/* False: it has none, and the checksum is S3_NO_CHECKSUM.  `md5` may be NULL. */
bool note_read(const struct bucket_extent *extent, uint8_t md5[16], struct s3_checksum *checksum);

/* ---- conditions.c ---- */

/* etag_listed: `list` is "*" or has the entry's ETag, with or without quotes. */
bool etag_listed(const char *list, const struct bucket_entry *entry, bool weak);
/* Judges the four If-* headers whose names follow `prefix`, and returns 200, 304 or 412. */
unsigned call_read_conditions(const struct call *c, const char *prefix, const struct bucket_entry *entry);
/* time_matches: `text`, an HTTP or ISO date, is the second in which the entry was written. */
bool time_matches(const char *text, const struct bucket_entry *entry);
/* call_is_conditional: the request has one of the four If-* headers. */
bool call_is_conditional(const struct call *c);
/* Judges If-Modified-Since and If-Unmodified-Since for a write. */
bool call_dates_hold(const struct call *c, const struct bucket_entry *entry);
/* Judges all four against the request's object as it is now, and sets the condition of `change` unless that is NULL. */
int call_write_conditions(struct call *c, struct bucket_change *change);
/* The same against c->entry. */
int call_entry_conditions(struct call *c, struct bucket_change *change);

/* ---- put.c ---- */

/* call_take_protection puts the ACL and the encryption of a new object into c->attributes. */
int call_take_protection(struct call *c);
/* call_receive stores the body, and checks it before `then`, which finds its checksum in c->checksum. */
int call_receive(struct call *c, task_step *then);
/* call_write_object writes the request's object with the bytes of `content` and c->attributes, under the request's conditions.
 * `changes` has room for it at [0], and `cnt` includes it. */
int call_write_object(struct call *c, const struct bucket_entry *content, struct bucket_change *changes, uint32_t cnt, task_step *then);

/* ---- multipart.c ---- */

/* call_find_upload sets c->upload and c->upload_id from the request. */
int call_find_upload(struct call *c);
/* call_continue_upload also refuses metadata and tags that differ from the upload's, since only its start can set them. */
int call_continue_upload(struct call *c);
/* call_start_part does that, and sets c->part. */
int call_start_part(struct call *c);
/* call_write_part writes part c->part with this extent and c->checksum, if the upload is still there. */
int call_write_part(struct call *c, const struct bucket_extent *extent, const uint8_t md5[16], task_step *then);
/* call_part_keys gives what the keys of the upload's parts begin with. */
void call_part_keys(const struct call *c, struct raw_key *prefix);
/* call_xml_upload writes the owner, class and checksum algorithm of an upload. */
void call_xml_upload(struct call *c, const struct bucket_entry *upload);
/* part_number: 0 if the entry is no valid part. */
uint16_t part_number(const struct bucket_entry *entry);
/* With SSE-C it gives none, unless the request has the key. */
void part_checksum(const struct call *c, const struct bucket_entry *part, struct s3_checksum *checksum);

/* ---- tags.c, cors.c ---- */

/* call_take_tags puts x-amz-tagging, or its absence, into c->attributes. */
int call_take_tags(struct call *c);
/* call_read_tags encodes the Tag elements of `set`.  *form is in c->tags, or NULL if there are none. */
int call_read_tags(struct call *c, const struct s3_xml *set, const char **form);
/* call_append_tag checks a tag, and adds it to the form in c->tags. */
int call_append_tag(struct call *c, const char *key, const char *value);
/* call_xml_tags writes a Tag element for each tag of a form, which may be NULL. */
int call_xml_tags(struct call *c, const char *form);
/* text_fits: it is UTF-8, and has at most so many characters. */
bool text_fits(const char *text, size_t characters);
unsigned entry_tag_count(const struct bucket_entry *entry);
/* call_allow_origin adds the CORS headers that the bucket's rules give to the request. */
int call_allow_origin(struct call *c, bool *allowed);
/* call_vary_origin keeps caches from giving an answer without those headers to a page that needs them. */
void call_vary_origin(struct call *c);

/* ---- the operations ---- */

task_step op_list_buckets, op_create_bucket, op_delete_bucket, op_get_location, op_absent;
task_step op_post_object;
task_step op_list_objects, op_list_versions, op_list_uploads;
task_step op_put_object, op_get_object, op_get_attributes, op_copy_object, op_copy_part, op_delete_object, op_delete_objects;
task_step op_create_upload, op_upload_part, op_list_parts, op_complete_upload, op_abort_upload;
task_step op_get_tags, op_put_tags, op_delete_tags, op_get_cors, op_put_cors, op_delete_cors, op_preflight;

#endif
