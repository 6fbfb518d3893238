//! The menu of a tile. Each choice takes effect at once.

use everview_protocol::board::{
    ColumnKind, Divisor, Kind, MOST_CHARACTERS, Measure, Reach, Size, Tile, ViewFacts,
};
use leptos::prelude::*;
use wasm_bindgen::JsCast;
use web_sys::{HtmlSelectElement, KeyboardEvent};

use super::alert::AlertForm;
use super::tile::Slot;
use crate::component::icon::Icon;
use crate::model::board::{KINDS, SIZES, measure_name, measures, set_kind, unit_of, window_name};
use crate::model::unit::{UNITS, capital, words};
use crate::reactive::part;

/// Draws a list of which one entry is chosen.
pub(super) fn choice(
    label: &'static str,
    names: Vec<String>,
    chosen: usize,
    choose: Box<dyn Fn(usize)>,
) -> AnyView {
    let option = |(index, name): (usize, String)| view! { <option prop:selected={ index == chosen }>{name}</option> };
    let changed = move |event: web_sys::Event| {
        let list = event.target().map(JsCast::unchecked_into::<HtmlSelectElement>);
        list.and_then(|list| usize::try_from(list.selected_index()).ok())
            .into_iter()
            .for_each(&choose);
    };
    view! {
        <label class="field">
            <span>{label}</span>
            <select aria-label=label on:change=changed>{names.into_iter().enumerate().map(option).collect_view()}</select>
        </label>
    }
    .into_any()
}

/// Draws a list of variants of a tile. If the tile is none of them, it is listed as `otherwise`.
fn variants(
    slot: Slot,
    label: &'static str,
    mut all: Vec<(String, Tile)>,
    otherwise: &str,
) -> AnyView {
    let tile = slot.tile.get();
    let chosen = all.iter().position(|(_, variant)| *variant == tile).unwrap_or_else(|| {
        all.insert(0, (otherwise.to_owned(), tile));
        0
    });
    let (names, tiles): (Vec<String>, Vec<Tile>) = all.into_iter().unzip();
    let choose = move |index: usize| {
        if let Some(variant) = tiles.get(index) {
            slot.desk.change_tile(slot.index, &|tile| tile.clone_from(variant));
        }
    };
    choice(label, names, chosen, Box::new(choose))
}

/// Draws the choices of what is shown.
fn measure_choices(slot: Slot, tile: &Tile, views: &[ViewFacts]) -> Vec<AnyView> {
    let own = &tile.measure;
    let with = |measure: Measure| {
        let unit = tile.unit.filter(|_| measure.column == own.column);
        Tile { measure, unit, ..tile.clone() }
    };
    let of_view = |view: &ViewFacts| {
        (words(&view.name), if view.name == own.view { tile.clone() } else { with(view.measure()) })
    };
    let mut all = vec![variants(slot, "View", views.iter().map(of_view).collect(), &own.view)];
    let Some(view) = views.iter().find(|view| view.name == own.view) else { return all };
    let is_table = tile.kind == Kind::Table;
    let of_measure = |measure: Measure| {
        let name = match (&measure.column, &measure.per) {
            (None, _) if is_table => "The view’s own order".to_owned(),
            (None, _) => "Number of rows".to_owned(),
            (Some(column), Divisor::One) if !is_table => format!("Sum of {}", words(column)),
            _ => capital(&measure_name(&measure)),
        };
        (name, with(Measure { by: own.by.clone(), ..measure }))
    };
    let offered = measures(view).into_iter().filter(|it| !is_table || it.per == Divisor::One);
    let label = if is_table { "Sort by" } else { "Measure" };
    all.push(variants(
        slot,
        label,
        offered.map(of_measure).collect(),
        &capital(&measure_name(own)),
    ));
    if matches!(tile.kind, Kind::Lines | Kind::Bars) {
        let kinds = [ColumnKind::Group, ColumnKind::Text, ColumnKind::Unknown, ColumnKind::Number];
        let groups = kinds.into_iter().flat_map(|kind| view.named(kind)).map(Some);
        let of_group = |by: Option<&str>| {
            (
                by.map_or_else(|| "Nothing".to_owned(), words),
                with(Measure { by: by.map(Into::into), ..own.clone() }),
            )
        };
        let groups = [None].into_iter().chain(groups).map(of_group).collect();
        all.push(variants(slot, "Split by", groups, own.by.as_deref().unwrap_or_default()));
    }
    let period = slot.desk.contents.with_untracked(|contents| contents.period).unwrap_or_default();
    let (name, window) = (period.name(), window_name(period.window_ms()));
    let reaches = match tile.kind {
        Kind::Table | Kind::Query => return all,
        Kind::Lines => vec![
            (format!("Per {window}, within the {name}"), Reach::Period),
            (format!("Per {}, whole log", window_name(period.length_ms())), Reach::EachPeriod),
        ],
        Kind::Columns => vec![(format!("Growth in each {name}"), Reach::Period)],
        Kind::Number | Kind::Bars => vec![(format!("Growth within the {name}"), Reach::Period)],
    };
    let growth = reaches.first().map(|(name, _)| name.clone()).unwrap_or_default();
    let reaches = [("The total".to_owned(), Reach::Total)].into_iter().chain(reaches);
    let reaches = reaches.map(|(name, reach)| (name, Tile { reach, ..tile.clone() })).collect();
    all.push(variants(slot, "Show", reaches, &growth));
    all
}

#[component]
pub(super) fn TileMenu(slot_of: Slot) -> impl IntoView {
    let slot @ Slot { desk, index, .. } = slot_of;
    let kind = Memo::new(move |_| slot.tile.with(|tile| tile.kind));
    let tab = move |(wanted, name): (Kind, &'static str)| {
        let pressed = Signal::derive(move || (kind.get() == wanted).to_string());
        let choose = move |_| desk.change_tile(index, &|tile| set_kind(tile, wanted));
        view! { <button type="button" class="tab" aria-pressed=pressed on:click=choose>{name}</button> }
    };
    let choices = move || {
        let tile = slot.tile.get();
        let views =
            desk.outline.with(|it| it.as_ref().map(|it| it.views.clone())).unwrap_or_default();
        let mut all = if tile.kind == Kind::Query {
            Vec::new()
        } else {
            measure_choices(slot, &tile, &views)
        };
        let is_mixed = matches!(tile.kind, Kind::Table | Kind::Query);
        let of_unit = |(unit, name): (_, &str)| {
            let is_own = !is_mixed && unit == unit_of(&tile);
            (
                name.to_owned(),
                if is_own { tile.clone() } else { Tile { unit: Some(unit), ..tile.clone() } },
            )
        };
        let named =
            is_mixed.then(|| ("As the names say".to_owned(), Tile { unit: None, ..tile.clone() }));
        all.push(variants(slot, "Unit", named.into_iter().chain(UNITS.map(of_unit)).collect(), ""));
        let sizes =
            SIZES.into_iter().filter(|(size, _)| *size != Size::Small || tile.kind == Kind::Number);
        let sizes =
            sizes.map(|(size, name)| (name.to_owned(), Tile { size, ..tile.clone() })).collect();
        all.push(variants(slot, "Size", sizes, "Small"));
        all
    };
    let run = move |event: &web_sys::Event| {
        let sql = event_target_value(event);
        desk.change_tile(index, &|tile| tile.sql.clone_from(&sql));
    };
    let press = move |event: KeyboardEvent| {
        if event.key() == "Enter" && (event.ctrl_key() || event.meta_key()) {
            run(&event);
        }
    };
    let query = move || {
        (kind.get() == Kind::Query).then(|| view! {
            <label class="field field-wide">
                <span>"SELECT over the views; Ctrl + Enter runs it"</span>
                <textarea rows="6" spellcheck="false" prop:value=Signal::derive(move || slot.tile.with(|it| it.sql.clone())) on:change=move |event| run(&event) on:keydown=press></textarea>
            </label>
        })
    };
    let rename = move |event| {
        let title = event_target_value(&event);
        desk.change_tile(index, &|tile| title.trim().clone_into(&mut tile.title));
    };
    let may_alert = Memo::new(move |_| {
        desk.store().is_server() && !matches!(kind.get(), Kind::Table | Kind::Query)
    });
    view! {
        <div class="tabs tile-kinds" role="group" aria-label="Kind of tile">{KINDS.map(tab).collect_view()}</div>
        {part(query)}
        {part(choices)}
        <label class="field">
            <span>"Title"</span>
            <input maxlength=MOST_CHARACTERS.to_string() placeholder=Signal::derive(move || slot.title.get()) prop:value=Signal::derive(move || slot.tile.with(|it| it.title.clone())) on:change=rename />
        </label>
        {part(move || may_alert.get().then(|| view! { <AlertForm slot_of /> }))}
        <div class="floating-foot">
            <button type="button" class="icon" aria-label="Move earlier" title="Move earlier" disabled={ index == 0 } on:click=move |_| desk.shift(index, index.saturating_sub(1))>{Icon::Back.draw()}</button>
            <button type="button" class="icon" aria-label="Move later" title="Move later" disabled=Signal::derive(move || desk.count() <= index + 1) on:click=move |_| desk.shift(index, index + 1)>{Icon::Forward.draw()}</button>
            <button type="button" class="button button-quiet" on:click=move |_| desk.insert(index + 1, &slot.tile.get_untracked())>"Duplicate"</button>
            <button type="button" class="button button-quiet" on:click=move |_| desk.remove(index, &slot.title.get_untracked())>"Remove tile"</button>
        </div>
    }
}
