#include "types/json/path/pattern_syntax.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/numbers.h"
#include "base/text.h"

namespace cobnut::json {
namespace {

class PatternTranslator {
 public:
  PatternTranslator(FilterExpression::Kind how, Bytes pattern, UnicodeZones zones)
      : rest_(pattern),
        zones_(zones),
        is_of_rfc_(how != FilterExpression::Kind::kPattern),
        is_offset_fixed_(how == FilterExpression::Kind::kMatch || pattern.starts_with('^')) {}

  TranslatedPattern translate() {
    while (!rest_.empty() && has_room()) {
      if (!take_counted_repeat()) take_token();
    }
    result_.is_too_large = !has_room();
    return std::move(result_);
  }

 private:
  // The size and the weight of the result before an atom or a group.
  struct Mark {
    size_t size = 0, weight = 0;
    bool is_group = false;
  };

  // RE2 would make all copies of a repeat before it finds that they are too many.
  bool has_room() const {
    constexpr size_t kInstructionBytes = 8;
    return std::max(result_.text.size(), copies_ * kInstructionBytes) <= kPatternProgramBytesMax;
  }
  Mark mark(bool is_group) const { return {result_.text.size(), result_.cost.weight, is_group}; }
  void replace(size_t bytes, Bytes by) {
    result_.text += by;
    rest_.remove_prefix(std::min(bytes, rest_.size()));
  }
  void copy(size_t bytes) { replace(bytes, rest_.substr(0, bytes)); }
  void copy_through(Bytes end) { copy(std::min(rest_.find(end), rest_.size()) + end.size()); }

  void take_token() {
    const char first = rest_[0];
    if (Bytes("()|*+?").find(first) == Bytes::npos) return take_atom();
    is_offset_fixed_ = false;
    if (first == '(') groups_.push_back(mark(true));
    if (first != ')' && first != '|') result_.cost.weight += PatternCost::kChoice;
    if (first == ')' && !groups_.empty()) {
      last_ = groups_.back();
      groups_.pop_back();
    }
    copy(1);
  }

  void take_atom() {
    last_ = mark(false);
    const bool is_named =
        rest_.size() > 1 && rest_[0] == '\\' && Bytes("CdDpPsSwW").find(rest_[1]) != Bytes::npos;
    const bool is_class = is_named || rest_[0] == '[' || rest_[0] == '.';
    result_.cost.weight += is_class ? PatternCost::kChoice : PatternCost::kLiteral;
    if (rest_[0] == '[') return take_class();
    if (rest_.starts_with("\\Q")) return take_quoted();
    if (rest_[0] == '\\') return take_escape(false);
    if (rest_[0] == '.' && is_of_rfc_) return replace(1, R"([^\n\r])");
    copy(std::max(utf8_character(rest_).size, 1u));
  }

  void take_quoted() {
    copy_through("\\E");
    result_.cost.weight += (result_.text.size() - last_.size) * PatternCost::kLiteral;
  }

  void take_class() {
    copy(rest_.starts_with("[^") ? 2 : 1);
    if (rest_.starts_with(']')) copy(1);
    while (!rest_.empty() && rest_[0] != ']' && has_room()) {
      if (rest_.starts_with("[:") && rest_.find(":]", 2) != Bytes::npos) {
        copy_through(":]");
      } else {
        rest_[0] == '\\' ? take_escape(true) : copy(1);
      }
    }
    copy(1);
  }

  void take_escape(bool is_in_class) {
    const char letter = rest_.size() > 1 ? rest_[1] : '\0';
    if (!is_of_rfc_ && kPerlClassLetters.find(letter) != Bytes::npos) {
      const std::string ranges = perl_class_ranges(letter, zones_);
      result_.depends_on_zones = true;
      return replace(2, is_in_class ? ranges : '[' + ranges + ']');
    }
    if (letter != 'p' && letter != 'P' && letter != 'x') return copy(2);
    rest_.substr(2).starts_with('{') ? copy_through("}") : copy(letter == 'x' ? 4 : 3);
  }

  // Takes {n}, {n,} or {n,m}. Other braces are ordinary characters.
  bool take_counted_repeat() {
    if (rest_[0] != '{') return false;
    const size_t end = rest_.find_first_not_of("0123456789,", 1);
    if (end == Bytes::npos || rest_[end] != '}') return false;
    const Bytes counts = rest_.substr(1, end - 1), lower = counts.substr(0, counts.find(','));
    const Bytes upper = lower == counts ? lower : counts.substr(lower.size() + 1);
    const std::optional<int64_t> least = parse_int(lower),
                                 most = upper.empty() ? least : parse_int(upper);
    if (!least || !most) return false;
    rest_.remove_prefix(end + 1);
    result_.is_invalid |= *least > *most;
    repeat(static_cast<size_t>(*least), static_cast<size_t>(*most), upper.empty());
    return true;
  }

  void weigh_copies(size_t copies) {
    PatternCost& cost = result_.cost;
    const size_t each = last_.is_group ? cost.weight - last_.weight : PatternCost::kChoice;
    const size_t more =
        std::min(each * std::min(copies, kPatternProgramBytesMax), kPatternProgramBytesMax);
    cost.weight += more;
    if (!last_.is_group) {
      cost.repeats++;
      cost.repeat_weight += more;
    }
  }

  void repeat(size_t least, size_t most, bool is_endless) {
    if (!is_offset_fixed_ && most > 1) weigh_copies(most - 1);
    is_offset_fixed_ &= least == most && !is_endless;
    copies_ += std::min(most, kPatternProgramBytesMax);
    result_.optional_repeats += beyond(most, least);
    const Bytes atom = Bytes(result_.text).substr(last_.size);
    const std::string again(most > kPatternRepeatsMax ? atom : Bytes());
    for (; most > kPatternRepeatsMax && has_room(); most -= kPatternRepeatsMax) {
      const size_t part = std::min(least, kPatternRepeatsMax);
      result_.text +=
          '{' + std::to_string(part) + ',' + std::to_string(kPatternRepeatsMax) + '}' + again;
      least -= part;
    }
    result_.text +=
        '{' + std::to_string(least) + ',' + (is_endless ? "" : std::to_string(most)) + '}';
  }

  Bytes rest_;
  const UnicodeZones zones_;
  const bool is_of_rfc_;
  // All matches reach this place after the same number of characters. So they stand at only one
  // copy of a repeated atom.
  bool is_offset_fixed_;
  size_t copies_ = 0;  // total number of copies in all repeats
  Mark last_;          // what a repeat would apply to
  std::vector<Mark> groups_;
  TranslatedPattern result_;
};

}  // namespace

TranslatedPattern translate_pattern(FilterExpression::Kind how, Bytes pattern, UnicodeZones zones) {
  return PatternTranslator(how, pattern, zones).translate();
}

}  // namespace cobnut::json
