/* form.c: multipart/form-data (RFC 7578). */
#include "products/storage/formats/s3/form.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define FORM_TYPE "multipart/form-data"
#define FILE_NAME "${filename}"

static struct dsdn_view view_of(const char *text)
{
    return (struct dsdn_view){(const uint8_t *)text, strlen(text)};
}

/* Consumes `text`, in any case, if it comes next. */
static bool take(struct dsdn_view *in, const char *text)
{
    size_t len = strlen(text);
    if (in->len < len || strncasecmp((const char *)in->bytes, text, len) != 0) return false;
    *in = (struct dsdn_view){in->bytes + len, in->len - len};
    return true;
}

/* Consumes through `end`, and gives what precedes it.  False: there is none, and *before is all the rest. */
static bool take_until(struct dsdn_view *in, const char *end, struct dsdn_view *before)
{
    const uint8_t *found = memmem(in->bytes, in->len, end, strlen(end));
    *before = (struct dsdn_view){in->bytes, found ? (size_t)(found - in->bytes) : in->len};
    size_t used = before->len + (found ? strlen(end) : 0);
    *in = (struct dsdn_view){in->bytes + used, in->len - used};
    return found != NULL;
}

static void skip_blanks(struct dsdn_view *in)
{
    while (take(in, " ") || take(in, "\t")) continue;
}

static bool is_word(struct dsdn_view text, const char *word)
{
    return take(&text, word) && !text.len;
}

/* Of a header such as `form-data; name="a"`; empty if it is missing.  Browsers write a quote as %22, and do
 * not escape backslashes. */
static struct dsdn_view parameter(struct dsdn_view header, const char *wanted)
{
    struct dsdn_view name, value, rest;
    (void)take_until(&header, ";", &rest);
    while (take_until(&header, "=", &name)) {
        bool quoted = take(&header, "\"");
        if (quoted && !take_until(&header, "\"", &value)) break;
        (void)take_until(&header, ";", quoted ? &rest : &value);
        skip_blanks(&name);
        if (is_word(name, wanted)) return value;
    }
    return view_of("");
}

bool s3_is_form(const char *content_type)
{
    return content_type && !strncasecmp(content_type, FORM_TYPE, strlen(FORM_TYPE));
}

/* ---- the fields ---- */

struct part {
    struct dsdn_view name, file_name, value;
};

/* From the end of a delimiter to the part's content. */
static bool read_part_head(struct dsdn_view *in, struct part *part)
{
    struct dsdn_view line;
    part->name = part->file_name = view_of("");
    skip_blanks(in);
    if (!take(in, "\r\n")) return false;
    while (take_until(in, "\r\n", &line)) {
        if (!line.len) return part->name.len > 0;
        if (!take(&line, "content-disposition:")) continue;
        part->name = parameter(line, "name");
        part->file_name = parameter(line, "filename");
    }
    return false;
}

static int fail_too_long(struct s3_failure *failure)
{
    return s3_fail_with(failure, S3_POST_FIELDS_TOO_LONG,
                        "A form has at most %d fields and %d bytes besides its file.", S3_FORM_FIELDS_MAX,
                        S3_FORM_HEAD_MAX);
}

/* The file is parts[form->field_cnt]. */
static int read_parts(struct s3_form *form, struct dsdn_view start, struct part *parts,
                      struct s3_failure *failure)
{
    struct dsdn_view in = start, preamble;
    bool more = take(&in, form->delimiter + strlen("\r\n")) || take_until(&in, form->delimiter, &preamble);
    while (more) {
        struct part *part = &parts[form->field_cnt];
        if (take(&in, "--"))
            return s3_fail_with(failure, S3_INVALID_ARGUMENT, "The form has no field named file.");
        if (!read_part_head(&in, part)) break;
        form->head_len = start.len - in.len;
        if (is_word(part->name, "file")) return S3_OK;
        if (form->field_cnt++ == S3_FORM_FIELDS_MAX) return fail_too_long(failure);
        more = take_until(&in, form->delimiter, &part->value);
    }
    return !in.len && start.len >= S3_FORM_HEAD_MAX ? fail_too_long(failure)
                                                    : s3_fail(failure, S3_MALFORMED_POST);
}

static bool put(struct s3_form *form, struct dsdn_view text)
{
    if (text.len >= sizeof form->text - form->text_len) return false;
    if (text.len) memcpy(form->text + form->text_len, text.bytes, text.len);
    form->text_len += text.len;
    return true;
}

/* NULL: there is no room. */
static char *keep(struct s3_form *form, struct dsdn_view text, struct dsdn_view file_name)
{
    char *kept = form->text + form->text_len;
    struct dsdn_view before;
    while (take_until(&text, FILE_NAME, &before))
        if (!put(form, before) || !put(form, file_name)) return NULL;
    if (!put(form, before)) return NULL;
    form->text[form->text_len++] = 0;
    return kept;
}

static struct dsdn_view without_folders(struct dsdn_view path)
{
    size_t at = path.len;
    while (at && path.bytes[at - 1] != '/' && path.bytes[at - 1] != '\\') at--;
    return (struct dsdn_view){path.bytes + at, path.len - at};
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct dsdn_pair *)a)->name, ((const struct dsdn_pair *)b)->name);
}

static int keep_fields(struct s3_form *form, const struct part *parts, struct s3_failure *failure)
{
    const struct dsdn_view file_name = without_folders(parts[form->field_cnt].file_name);
    for (size_t i = 0; i < form->field_cnt; i++) {
        char *name = keep(form, parts[i].name, view_of(FILE_NAME)),
             *value = keep(form, parts[i].value, file_name);
        if (!name || !value) return fail_too_long(failure);
        for (char *at = name; *at; at++) *at = (char)tolower((uint8_t)*at);
        form->fields[i] = (struct dsdn_pair){name, value};
    }
    qsort(form->fields, form->field_cnt, sizeof *form->fields, by_name);
    for (size_t i = 1; i < form->field_cnt; i++)
        if (!by_name(&form->fields[i - 1], &form->fields[i]))
            return s3_fail_with(failure, S3_INVALID_ARGUMENT, "The form repeats the field %.100s.",
                                form->fields[i].name);
    return S3_OK;
}

int s3_form_read(struct s3_form *form, const char *content_type, struct dsdn_view start,
                 struct s3_failure *failure)
{
    struct part parts[S3_FORM_FIELDS_MAX + 1] = {0};
    const struct dsdn_view boundary = parameter(view_of(content_type), "boundary");
    memset(form, 0, offsetof(struct s3_form, text));
    form->size_max = UINT64_MAX;
    form->delimiter_len = (size_t)snprintf(form->delimiter, sizeof form->delimiter, "\r\n--%.*s",
                                           (int)boundary.len, (const char *)boundary.bytes);
    if (!boundary.len || form->delimiter_len > S3_FORM_DELIMITER_MAX)
        return s3_fail_with(failure, S3_MALFORMED_POST,
                            "Content-Type needs a boundary of 1 to 70 characters.");
    int rc = start.len ? read_parts(form, start, parts, failure) : s3_fail(failure, S3_MALFORMED_POST);
    if (rc) return rc;
    if (memchr(start.bytes, 0, form->head_len))
        return s3_fail_with(failure, S3_MALFORMED_POST, "A field of the form has a zero byte.");
    return keep_fields(form, parts, failure);
}

/* ---- the file ---- */

static void note_trailing(struct s3_form *form, const uint8_t *bytes, size_t len)
{
    for (size_t i = 0; i < len && form->trailing + i < sizeof form->after; i++)
        form->after[form->trailing + i] = (char)bytes[i];
    form->trailing += len;
}

/* Returns how many bytes are surely the file's. */
static size_t take_content(struct s3_form *form, uint8_t *bytes, size_t len)
{
    if (form->held) {
        memmove(bytes + form->held, bytes, len);
        memcpy(bytes, form->delimiter, form->held);
        len += form->held;
    }
    struct dsdn_view in = {bytes, len}, content;
    form->ended = take_until(&in, form->delimiter, &content);
    note_trailing(form, in.bytes, in.len);
    if (form->ended) return content.len;
    form->held = len < form->delimiter_len ? len : form->delimiter_len;
    while (memcmp(bytes + len - form->held, form->delimiter, form->held) != 0) form->held--;
    return len - form->held;
}

int s3_form_decode(struct s3_form *form, uint8_t *bytes, size_t *len, struct s3_failure *failure)
{
    if (form->ended) note_trailing(form, bytes, *len);
    *len = form->ended ? 0 : take_content(form, bytes, *len);
    form->size += *len;
    if (form->size > form->size_max)
        return s3_fail_with(failure, S3_ENTITY_TOO_LARGE,
                            "The form's policy allows at most %" PRIu64 " bytes.", form->size_max);
    return form->trailing > S3_FORM_HEAD_MAX ? fail_too_long(failure) : S3_OK;
}

/* A delimiter that goes on otherwise was part of the file, which must not be stored cut short. */
int s3_form_finish(const struct s3_form *form, struct s3_failure *failure)
{
    if (memcmp(form->after, "--", sizeof form->after) != 0 &&
        memcmp(form->after, "\r\n", sizeof form->after) != 0)
        return s3_fail_with(failure, S3_MALFORMED_POST,
                            "The file does not end with the form's boundary, or contains it.");
    if (form->size < form->size_min)
        return s3_fail_with(failure, S3_ENTITY_TOO_SMALL,
                            "The form's policy requires at least %" PRIu64 " bytes.", form->size_min);
    return S3_OK;
}
