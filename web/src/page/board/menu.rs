//! The menu of a tile. Each choice takes effect at once, but a new tile is saved only when it is confirmed.

use everview_protocol::board::{
    ColumnKind, Divisor, Kind, MOST_CHARACTERS, MOST_TILES, Measure, Period, Reach, Size,
    TileAnswer, TileQuestion, TileSpec, TileTime, ViewFacts,
};
use leptos::prelude::*;
use wasm_bindgen::JsCast;
use web_sys::{HtmlSelectElement, KeyboardEvent};

use super::alert::AlertForm;
use super::tile::Slot;
use crate::component::icon::Icon;
use crate::model::board::{KINDS, SIZES, measure_name, measures, mixes_units, set_kind, time_name};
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
    mut all: Vec<(String, TileSpec)>,
    otherwise: &str,
) -> AnyView {
    let tile = slot.tile.get();
    let chosen = all.iter().position(|(_, variant)| *variant == tile).unwrap_or_else(|| {
        all.insert(0, (otherwise.to_owned(), tile));
        0
    });
    let (names, tiles): (Vec<String>, Vec<TileSpec>) = all.into_iter().unzip();
    let choose = move |index: usize| {
        let Some(mut variant) = tiles.get(index).cloned() else { return };
        // A proposed title names the proposed measure, and would be untrue of another one.
        let is_proposed = slot.board_state.outline.with_untracked(|outline| {
            outline.iter().flat_map(|it| &it.proposed.tiles).any(|it| it.title == variant.title)
        });
        if is_proposed && slot.tile.with_untracked(|tile| tile.measure != variant.measure) {
            variant.title.clear();
        }
        slot.board_state.change_tile(slot.index, &|tile| tile.clone_from(&variant));
    };
    choice(label, names, chosen, Box::new(choose))
}

fn changed(tile: &TileSpec, change: &dyn Fn(&mut TileSpec)) -> TileSpec {
    let mut tile = tile.clone();
    change(&mut tile);
    tile
}

/// Draws the choices of what is shown.
fn measure_choices(
    slot: Slot,
    tile: &TileSpec,
    views: &[ViewFacts],
    row_groups: &[String],
) -> Vec<AnyView> {
    let own = &tile.measure;
    let with = |measure: Measure| {
        let mut next = tile.clone();
        next.unit.take_if(|_| measure.column != own.column);
        if measure.view != own.view {
            next.filter.clear();
            next.time = None;
        }
        next.is_median = false;
        next.measure = measure;
        next
    };
    let of_view = |view: &ViewFacts| {
        (words(&view.name), if view.name == own.view { tile.clone() } else { with(view.measure()) })
    };
    let mut all = vec![variants(slot, "View", views.iter().map(of_view).collect(), &own.view)];
    let Some(view) = views.iter().find(|view| view.name == own.view) else { return all };
    let is_table = tile.kind == Kind::Table;
    let named = |tile: TileSpec| match tile.measure.column {
        None if is_table => ("The view’s own order".to_owned(), tile),
        None => ("Number of rows".to_owned(), tile),
        Some(_) => {
            let mixes = if mixes_units(&tile, view) { " (mixes units)" } else { "" };
            (capital(&measure_name(&tile, row_groups)) + mixes, tile)
        }
    };
    let offered = measures(view).into_iter().filter(|it| !is_table || it.per == Divisor::One);
    let offered = offered.map(|it| with(Measure { by: own.by.clone(), ..it })).flat_map(|tile| {
        let median =
            (tile.measure.per == Divisor::Rows).then(|| changed(&tile, &|it| it.is_median = true));
        [tile].into_iter().chain(median)
    });
    let label = if is_table { "Sort by" } else { "Measure" };
    all.push(variants(
        slot,
        label,
        offered.map(named).collect(),
        &capital(&measure_name(tile, row_groups)),
    ));
    if matches!(tile.kind, Kind::Lines | Kind::Bars) {
        let kinds = [ColumnKind::Group, ColumnKind::Text, ColumnKind::Unknown, ColumnKind::Number];
        let groups = kinds.into_iter().flat_map(|kind| view.named(kind)).map(Some);
        let of_group = |by: Option<&str>| {
            (
                by.map_or_else(|| "Nothing".to_owned(), words),
                changed(tile, &|it| it.measure.by = by.map(Into::into)),
            )
        };
        let groups = [None].into_iter().chain(groups).map(of_group).collect();
        all.push(variants(slot, "Split by", groups, own.by.as_deref().unwrap_or_default()));
    }
    all
}

/// Draws the choices of the time that is shown.
fn time_choices(slot: Slot, tile: &TileSpec, period: Period, times: &[TileTime]) -> Vec<AnyView> {
    let has_span = slot.board_state.choice.with(|choice| choice.span().is_some());
    let one = format!("The chosen {}", if has_span { "range" } else { period.name() });
    let each = format!("Each {}", period.name());
    let reaches: &[(&str, Reach)] = match tile.kind {
        Kind::Table | Kind::Query => return Vec::new(),
        Kind::Lines => &[
            (&one, Reach::Period),
            (&each, Reach::EachPeriod),
            ("The running total", Reach::Total),
        ],
        Kind::Columns => &[(&each, Reach::Period), ("The running total", Reach::Total)],
        Kind::Number | Kind::Bars => &[(&one, Reach::Period), ("All rows", Reach::Total)],
    };
    let of_reach = |(name, reach): &(&str, Reach)| {
        ((*name).to_owned(), changed(tile, &|it| it.reach = *reach))
    };
    let of_time = |time: &TileTime| {
        let is_own = tile.time.is_none() && times.first() == Some(time);
        (capital(&time_name(time)), changed(tile, &|it| it.time = (!is_own).then(|| time.clone())))
    };
    let show = variants(slot, "Show", reaches.iter().map(of_reach).collect(), reaches[0].0);
    let dating =
        tile.needs_time().then(|| variants(slot, "Time", times.iter().map(of_time).collect(), "–"));
    [show].into_iter().chain(dating).collect()
}

/// Changes the kind of a tile. A query begins as the tile's own `SELECT`, without the reader's filters and span.
fn choose_kind(slot: Slot, kind: Kind) {
    let Slot { board_state, index, .. } = slot;
    let tile = slot.tile.get_untracked();
    let mut range = untrack(|| board_state.range());
    if kind != Kind::Query || range.span.is_none() && range.filters.is_empty() {
        let sql = slot.content.get_untracked().map_or_default(|it| it.reading.sql);
        return board_state.change_tile(index, &|tile| set_kind(tile, kind, &sql));
    }
    range.span = None;
    range.filters.clear();
    let question = TileQuestion::Read { tiles: vec![tile.clone()], range };
    let change = move |response| {
        let TileAnswer::Reading(mut reading) = response else { return };
        if slot.tile.try_get_untracked() == Some(tile)
            && let Some(own) = reading.tiles.pop()
        {
            board_state.change_tile(index, &|tile| set_kind(tile, kind, &own.sql));
        }
    };
    board_state.store().ask_tiles(&question, Box::new(change));
}

#[component]
pub(super) fn TileMenu(slot_of: Slot) -> impl IntoView {
    let slot @ Slot { board_state, index, .. } = slot_of;
    let kind = Memo::new(move |_| slot.tile.with(|tile| tile.kind));
    let tab = move |(wanted, name): (Kind, &'static str)| {
        let pressed = Signal::derive(move || (kind.get() == wanted).to_string());
        let choose = move |_| choose_kind(slot, wanted);
        view! { <button type="button" class="tab" aria-pressed=pressed on:click=choose>{name}</button> }
    };
    let period = Memo::new(move |_| board_state.contents.with(|it| it.last.period));
    let times = Memo::new(move |_| slot.content.get().map_or_default(|it| it.reading.times));
    let row_groups =
        Memo::new(move |_| slot.content.get().map_or_default(|it| it.reading.row_groups));
    let choices = move || {
        let tile = slot.tile.get();
        let views = board_state
            .outline
            .with(|it| it.as_ref().map(|it| it.views.clone()))
            .unwrap_or_default();
        let mut all = if tile.kind == Kind::Query {
            Vec::new()
        } else {
            measure_choices(slot, &tile, &views, &row_groups.get())
        };
        all.extend(time_choices(slot, &tile, period.get(), &times.get()));
        let is_mixed = matches!(tile.kind, Kind::Table | Kind::Query);
        let of_unit = |(unit, name): (_, &str)| {
            let is_own = !is_mixed && unit == tile.shown_unit();
            (
                name.to_owned(),
                if is_own { tile.clone() } else { changed(&tile, &|it| it.unit = Some(unit)) },
            )
        };
        let named =
            is_mixed.then(|| ("As the names say".to_owned(), changed(&tile, &|it| it.unit = None)));
        all.push(variants(slot, "Unit", named.into_iter().chain(UNITS.map(of_unit)).collect(), ""));
        let sizes =
            SIZES.into_iter().filter(|(size, _)| *size != Size::Small || tile.kind == Kind::Number);
        let sizes = sizes
            .map(|(size, name)| (name.to_owned(), changed(&tile, &|it| it.size = size)))
            .collect();
        all.push(variants(slot, "Size", sizes, "Small"));
        all
    };
    let run = move |event: &web_sys::Event| {
        let sql = event_target_value(event);
        board_state.change_tile(index, &|tile| tile.sql.clone_from(&sql));
    };
    let press = move |event: KeyboardEvent| {
        if event.key() == "Enter" && (event.ctrl_key() || event.meta_key()) {
            run(&event);
        }
    };
    let query = move || {
        (kind.get() == Kind::Query).then(|| view! {
            <label class="field field-wide">
                <span>"SELECT over the views; Ctrl + Enter runs it. :from and :to are the period."</span>
                <textarea rows="6" spellcheck="false" prop:value=Signal::derive(move || slot.tile.with(|it| it.sql.clone())) on:change=move |event| run(&event) on:keydown=press></textarea>
            </label>
        })
    };
    let rename = move |event| {
        let title = event_target_value(&event);
        board_state.change_tile(index, &|tile| title.trim().clone_into(&mut tile.title));
    };
    let filter = move || {
        let set = move |event| {
            board_state
                .change_tile(index, &|it| it.filter = event_target_value(&event).trim().into());
        };
        (kind.get() != Kind::Query).then(|| view! {
            <label class="field">
                <span>"Only where"</span>
                <input spellcheck="false" placeholder="column <> 'value'" prop:value=Signal::derive(move || slot.tile.with(|it| it.filter.clone())) on:change=set />
            </label>
        })
    };
    let confirm = move |_| {
        let draft = board_state.draft.get_untracked();
        board_state.close();
        board_state.change(&|board| board.tiles.extend(draft.clone()));
    };
    let may_alert = Memo::new(move |_| {
        board_state.store().is_server() && !matches!(kind.get(), Kind::Table | Kind::Query)
    });
    view! {
        <div class="tabs tile-kinds" role="group" aria-label="Kind of tile">{KINDS.map(tab).collect_view()}</div>
        {part(query)}
        {part(choices)}
        {part(filter)}
        <label class="field">
            <span>"Title"</span>
            <input maxlength=MOST_CHARACTERS.to_string() placeholder=Signal::derive(move || slot.title.get()) prop:value=Signal::derive(move || slot.tile.with(|it| it.title.clone())) on:change=rename />
        </label>
        {part(move || may_alert.get().then(|| view! { <AlertForm slot_of /> }))}
        <div class="floating-foot" hidden=Signal::derive(move || !board_state.is_draft(index))>
            <button type="button" class="button button-quiet" on:click=move |_| board_state.close()>"Cancel"</button>
            <button type="button" class="button button-strong" on:click=confirm>"Save on the board"</button>
        </div>
        <div class="floating-foot" hidden=Signal::derive(move || board_state.is_draft(index))>
            <button type="button" class="icon" aria-label="Move earlier" title="Move earlier" disabled={ index == 0 } on:click=move |_| board_state.shift(index, index.saturating_sub(1))>{Icon::Back.draw()}</button>
            <button type="button" class="icon" aria-label="Move later" title="Move later" disabled=Signal::derive(move || board_state.count() <= index + 1) on:click=move |_| board_state.shift(index, index + 1)>{Icon::Forward.draw()}</button>
            <button type="button" class="button button-quiet" disabled=Signal::derive(move || MOST_TILES <= board_state.count()) on:click=move |_| board_state.begin_draft(slot.tile.get_untracked())>"Duplicate"</button>
            <button type="button" class="button button-quiet" on:click=move |_| board_state.remove(index, &slot.title.get_untracked())>"Remove tile"</button>
        </div>
    }
}
