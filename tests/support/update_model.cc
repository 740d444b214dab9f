#include "support/update_model.h"

#include <algorithm>
#include <vector>

namespace ashlar {
namespace {

bool holds_equal(const ModelJson& array, const ModelJson& value) {
  return std::any_of(array.begin(), array.end(),
                     [&](const ModelJson& each) { return compare_model(each, value) == 0; });
}

void push_with_modifiers(const ModelJson& modifiers, ModelJson::array_t* array) {
  const auto size = static_cast<int>(array->size());
  const int position = modifiers.value("$position", size);
  const ModelJson& each = modifiers["$each"];
  array->insert(
      array->begin() + (position < 0 ? std::max(0, size + position) : std::min(position, size)),
      each.begin(), each.end());
  const int direction = modifiers.value("$sort", 0);
  std::stable_sort(array->begin(), array->end(), [&](const ModelJson& a, const ModelJson& b) {
    return direction * compare_model(a, b) < 0;
  });
  const int slice = modifiers.value("$slice", 1000);
  while (static_cast<int>(array->size()) > std::abs(slice)) {
    array->erase(slice < 0 ? array->begin() : array->end() - 1);
  }
}

bool is_pulled(const ModelUpdate& update, const ModelJson& element) {
  if (update.name == "$pullAll") return holds_equal(update.operand, element);
  if (!update.condition) return compare_model(element, update.operand) == 0;
  if (update.condition->field == "d")
    return element.is_object() && update.condition->matches(element);
  return update.condition->matches(ModelJson{{"element", element}});
}

void change_array(const ModelUpdate& update, ModelJson* value) {
  auto& array = value->get_ref<ModelJson::array_t&>();
  if (update.name == "$push") {
    push_with_modifiers(update.operand, &array);
  } else if (update.name == "$addToSet") {
    for (const ModelJson& each : update.operand["$each"]) {
      if (!holds_equal(*value, each)) array.push_back(each);
    }
  } else if (update.name != "$pop") {
    std::erase_if(array, [&](const ModelJson& element) { return is_pulled(update, element); });
  } else if (!array.empty()) {
    array.erase(update.operand == 1 ? array.end() - 1 : array.begin());
  }
}

template <typename Number>
ModelJson computed(const ModelUpdate& update, const ModelJson& value) {
  const auto operand = update.operand.get<Number>();
  return update.name == "$inc" ? value.get<Number>() + operand : value.get<Number>() * operand;
}

bool change_value(const ModelUpdate& update, bool is_new, ModelJson* value) {
  const std::string& name = update.name;
  if (name == "$unset") {
    *value = nullptr;
  } else if (name == "$set" || name == "$min" || name == "$max") {
    const int order = compare_model(update.operand, *value);
    if (is_new || name == "$set" || (name == "$min" ? order < 0 : order > 0))
      *value = update.operand;
  } else if (name == "$inc" || name == "$mul") {
    if (is_new) *value = 0;
    if (!value->is_number()) return false;
    const bool is_float = value->is_number_float() || update.operand.is_number_float();
    *value = is_float ? computed<double>(update, *value) : computed<int64_t>(update, *value);
  } else {
    if (is_new) *value = ModelJson::array();
    if (!value->is_array()) return false;
    change_array(update, value);
  }
  return true;
}

// `rest` is the remaining path, with a dot after each part.
bool change_at(const ModelUpdate& update, const std::string& rest, bool is_new, ModelJson* value) {
  if (rest.empty()) return change_value(update, is_new, value);
  const std::string name = rest.substr(0, rest.find('.'));
  const std::string below = rest.substr(name.size() + 1);
  if (name == "$[]") {
    return value->is_array() && std::all_of(value->begin(), value->end(), [&](ModelJson& element) {
             return change_at(update, below, false, &element);
           });
  }
  const bool needs_array = below.find("$[]") != std::string::npos;
  const bool is_unset = update.name == "$unset";
  if (is_new) *value = ModelJson::object();
  if (!value->is_object()) return is_unset && !needs_array;
  const bool is_missing = !value->contains(name);
  if (is_missing && needs_array) return false;
  if (is_missing && (is_unset || update.name == "$pop" || update.name.starts_with("$pull")))
    return true;
  if (is_unset && below.empty()) return value->erase(name) == 1;
  return change_at(update, below, is_missing, &(*value)[name]);
}

ModelJson random_scalars(Random* random) {
  ModelJson list = ModelJson::array();
  for (uint64_t left = random->below(4); left > 0; --left)
    list.push_back(random_model_scalar(random));
  return list;
}

ModelJson random_push_modifiers(Random* random) {
  ModelJson modifiers = {{"$each", random_scalars(random)}};
  for (const char* const name : {"$slice", "$position"}) {
    if (random->one_in(2)) modifiers[name] = static_cast<int>(random->below(9)) - 4;
  }
  if (random->one_in(3)) modifiers["$sort"] = random->one_in(2) ? 1 : -1;
  return modifiers;
}

void add_pull_condition(Random* random, ModelUpdate* update) {
  ModelFilter condition;
  condition.kind = static_cast<ModelFilter::Kind>(random->below(6));
  condition.field = update->field == "c" ? "d" : "element";
  condition.operand = update->operand;
  const ModelJson filter = ModelJson::parse(condition.to_json());
  update->operand = condition.field == "d" ? filter : filter["element"];
  update->condition = condition;
}

}  // namespace

bool ModelUpdate::apply(ModelJson* document) const {
  if (name != "$rename") return change_at(*this, field + ".", false, document);
  if (!document->is_object()) return false;
  if (!document->contains(field)) return true;
  const ModelUpdate set{"$set", operand, (*document)[field], {}};
  document->erase(field);
  return set.apply(document);
}

std::string ModelUpdate::to_json() const {
  return ModelJson{{name, {{field, operand}}}}.dump();
}

ModelUpdate random_update(Random* random) {
  using Names = std::vector<std::string>;
  const auto pick = [&](const Names& names) { return names[random->below(names.size())]; };
  ModelUpdate update{pick({"$set", "$unset", "$inc", "$mul", "$min", "$max", "$rename"}),
                     pick({"a", "s", "e-mail", "c.d", "tags.$[]", "c.$[].d"}),
                     random_model_scalar(random),
                     {}};
  if (random->one_in(2)) {
    update.name = pick({"$push", "$addToSet", "$pull", "$pull", "$pullAll", "$pop"});
    update.field = pick({"tags", "tags", "a", "c", "c.d", "c.$[].d"});
  }
  if (update.name == "$inc" || update.name == "$mul") {
    update.operand = ModelJson::parse(pick({"-1", "0", "2", "0.5"}));
  } else if (update.name == "$rename") {
    update.field = pick({"a", "tags"});
    update.operand = pick({"s", "e-mail", "c.d"});
  } else if (update.name == "$push") {
    update.operand = random_push_modifiers(random);
  } else if (update.name == "$addToSet") {
    update.operand = {{"$each", random_scalars(random)}};
  } else if (update.name == "$pullAll") {
    update.operand = random_scalars(random);
  } else if (update.name == "$pop") {
    update.operand = random->one_in(2) ? 1 : -1;
  } else if (update.name == "$pull" && random->one_in(2)) {
    add_pull_condition(random, &update);
  }
  return update;
}

}  // namespace ashlar
