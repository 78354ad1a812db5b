#include "services/host/p2p/toml.h"

#include <algorithm>
#include <cstdio>
#include <toml++/toml.h>

namespace {

constexpr size_t DOTS_MAX = 128;

struct Visitor {
    bool (*visit)(void *self, const toml_item *item);
    void *self;
    bool nested;
};

std::string terminated(std::string_view view)
{
    std::string text(view);
    std::replace(text.begin(), text.end(), '\0', '\1');
    return text;
}

toml_place place_of(const toml::source_region &source)
{
    return {source.begin.line, source.begin.column};
}

toml_type type_of(const toml::node &node)
{
    switch (node.type()) {
    case toml::node_type::table: return TOML_IS_TABLE;
    case toml::node_type::array: return TOML_IS_ARRAY;
    case toml::node_type::string: return TOML_IS_STRING;
    case toml::node_type::integer: return TOML_IS_INTEGER;
    default: return TOML_IS_OTHER;
    }
}

bool visit_node(const Visitor &v, const char *table, const toml::key &key, const toml::node &node, bool is_element)
{
    const std::string name = terminated(key.str()), string = node.is_string() ? terminated(node.as_string()->get()) : "";
    const int64_t integer = node.is_integer() ? node.as_integer()->get() : 0;
    const toml_item item = {table, name.c_str(), is_element, type_of(node), string.c_str(), integer, place_of(key.source()), place_of(node.source())};
    if (!v.visit(v.self, &item)) return false;
    const std::string path = table ? std::string(table) + "." + name : name;
    if ((!table || v.nested) && node.is_table())
        for (const auto &[inner_key, inner] : *node.as_table())
            if (!visit_node(v, path.c_str(), inner_key, inner, false)) return false;
    if (table && !is_element && node.is_array())
        for (const toml::node &element : *node.as_array())
            if (!visit_node(v, table, key, element, true)) return false;
    return true;
}

/* Returns the position after the string or comment that begins at `at`. */
size_t skip_quoted(std::string_view text, size_t at)
{
    const char quote = text[at];
    if (quote == '#') return std::min(text.find('\n', at), text.size());
    const std::string three(3, quote);
    const bool is_long = text.substr(at, 3) == three;
    for (at += is_long ? 3 : 1; at < text.size(); at += quote == '"' && text[at] == '\\' ? 2 : 1) {
        if (!is_long && text[at] == quote) return at + 1;
        if (is_long && text.substr(at, 3) == three) return std::min(text.find_first_not_of(quote, at), text.size());
    }
    return text.size();
}

/* toml++ recurses for each part of a dotted key without a limit, and overflows the stack. */
void limit_dots(std::string_view text)
{
    for (size_t at = 0, dots = 0; at < text.size();) {
        if (text[at] == '.' && ++dots > DOTS_MAX) {
            const std::string_view before = text.substr(0, at);
            const auto line = static_cast<uint32_t>(std::count(before.begin(), before.end(), '\n') + 1);
            const auto column = static_cast<uint32_t>(at - before.rfind('\n'));
            throw toml::parse_error("too many dotted keys", toml::source_position{line, column});
        }
        at = text[at] == '#' || text[at] == '"' || text[at] == '\'' ? skip_quoted(text, at) : at + 1;
    }
}

bool visit_text(const Visitor &v, const char *text, size_t len, toml_failure *failure)
{
    try {
        limit_dots({text, len});
        const toml::table root = toml::parse(std::string_view(text, len));
        for (const auto &[key, node] : root)
            if (!visit_node(v, nullptr, key, node, false)) break;
        return true;
    } catch (const toml::parse_error &error) {
        failure->place = place_of(error.source());
        (void)std::snprintf(failure->message, sizeof failure->message, "%s", error.what());
    } catch (const std::bad_alloc &) {
        *failure = {};
    }
    return false;
}

} // namespace

bool toml_read(const char *text, size_t len, bool (*visit)(void *self, const toml_item *item), void *self, toml_failure *failure)
{
    return visit_text({visit, self, false}, text, len, failure);
}

bool toml_read_nested(const char *text, size_t len, bool (*visit)(void *self, const toml_item *item), void *self, toml_failure *failure)
{
    return visit_text({visit, self, true}, text, len, failure);
}
