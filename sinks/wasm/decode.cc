// Runs the decoder (sections.c, body.c) with wabt's type checker.  The only file in C++.
//
// Only members of wabt::TypeChecker that are the same from wabt 1.0.32 to 1.0.42 are called.

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <type_traits>

#include "wabt/type-checker.h"

#include "sinks/wasm/checker.h"

namespace
{

using wabt::Result;
using wabt::TypeVector;

// In newer releases the constructor also takes the module's function types.  They serve typed function
// references, which no module here has.
template <class Checker, class = void> struct Holder {
    Checker types{wabt::Features()};
};
template <class Checker> struct Holder<Checker, std::void_t<typename Checker::FuncType>> {
    std::map<wabt::Index, typename Checker::FuncType> none;
    Checker types{wabt::Features(), none};
};

wabt::Type TypeOf(uint8_t value)
{
    return static_cast<wabt::Type::Enum>(value - 0x80);
}

void Assign(TypeVector &to, const uint8_t *values, uint32_t cnt)
{
    to.clear();
    for (uint32_t i = 0; i < cnt; i++) to.push_back(TypeOf(values[i]));
}

} // namespace

struct wasm_checker : Holder<wabt::TypeChecker> {
    TypeVector params, results;
    std::string message;

    wasm_checker()
    {
        types.set_error_callback([this](const char *text) {
            if (message.empty()) message = text;
        });
    }

    // Most instructions take and leave at most one operand, which wabt can check without building vectors.
    Result ApplyOne(const wasm_signature &signature)
    {
        Result result = Result::Ok;
        if (signature.param_cnt) result |= types.OnLocalSet(TypeOf(signature.params[0]));
        if (signature.result_cnt) result |= types.OnConst(TypeOf(signature.results[0]));
        return result;
    }

    Result Check(enum wasm_check what, const wasm_signature &signature, uint32_t depth)
    {
        if (what == WASM_CHECK_APPLY && signature.param_cnt <= 1 && signature.result_cnt <= 1) return ApplyOne(signature);
        Assign(params, signature.params, signature.param_cnt);
        Assign(results, signature.results, signature.result_cnt);
        switch (what) {
        case WASM_CHECK_FUNCTION: return types.BeginFunction(results);
        case WASM_CHECK_APPLY: return types.OnCall(params, results);
        case WASM_CHECK_BLOCK: return types.OnBlock(params, results);
        case WASM_CHECK_LOOP: return types.OnLoop(params, results);
        case WASM_CHECK_IF: return types.OnIf(params, results);
        case WASM_CHECK_ELSE: return types.OnElse();
        case WASM_CHECK_END: return types.OnEnd();
        case WASM_CHECK_END_FUNCTION: return types.EndFunction();
        case WASM_CHECK_BR: return types.OnBr(depth);
        case WASM_CHECK_BR_IF: return types.OnBrIf(depth);
        case WASM_CHECK_TARGET: return types.OnBrTableTarget(depth);
        case WASM_CHECK_BR_TABLE: return types.BeginBrTable();
        case WASM_CHECK_END_BR_TABLE: return types.EndBrTable();
        case WASM_CHECK_RETURN: return types.OnReturn();
        case WASM_CHECK_UNREACHABLE: return types.OnUnreachable();
        case WASM_CHECK_DROP: return types.OnDrop();
        case WASM_CHECK_SELECT: return types.OnSelect(TypeVector());
        case WASM_CHECK_IS_NULL: return types.OnRefIsNullExpr();
        }
        return Result::Error;
    }
};

const char *wasm_check(wasm_checker *checker, enum wasm_check what, wasm_signature signature, uint32_t depth)
{
    try {
        if (wabt::Succeeded(checker->Check(what, signature, depth))) return nullptr;
        // wabt takes every instruction with a fixed signature for one of these.
        for (std::string_view guess : {" in call", " in local.set"}) {
            size_t at = what == WASM_CHECK_APPLY ? checker->message.find(guess) : std::string::npos;
            if (at != std::string::npos) checker->message.erase(at, guess.size());
        }
        return checker->message.empty() ? "it does not fit its block or operands" : checker->message.c_str();
    } catch (const std::bad_alloc &) {
        return "";
    }
}

size_t wasm_checker_height(const wasm_checker *checker)
{
    return checker->types.type_stack_size();
}

size_t wasm_checker_floor(wasm_checker *checker)
{
    wabt::TypeChecker::Label *label;
    return wabt::Succeeded(checker->types.GetLabel(0, &label)) ? label->type_stack_limit : 0;
}

const char *wasm_mnemonic(uint8_t prefix, uint32_t opcode)
{
    wabt::Opcode known = wabt::Opcode::FromCode(prefix, opcode);
    return known.IsInvalid() || known.GetPrefix() != prefix ? nullptr : known.GetName();
}

bool wasm_decode(const uint8_t *bytes, size_t len, wasm_module *m)
{
    std::unique_ptr<wasm_checker> checker(new (std::nothrow) wasm_checker);
    return wasm_read_module(bytes, len, m, checker.get());
}
